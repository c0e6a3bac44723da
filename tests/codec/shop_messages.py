"""Protobuf classes as `protoc` would generate them, in files of any order."""

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory


def shop_file(*names):
    """Return the classes of a file with these messages, by name. `Outer.Inner` must follow `Outer`."""
    file = descriptor_pb2.FileDescriptorProto(name="orders.proto", package="shop", syntax="proto3")
    messages = {}
    for name in names:
        outer, _, own = name.rpartition(".")
        message = messages[name] = (messages[outer].nested_type if outer else file.message_type).add(name=own)
        message.field.add(name="order", number=1, type="TYPE_STRING", label="LABEL_OPTIONAL")
        message.field.add(name="cents", number=2, type="TYPE_INT64", label="LABEL_OPTIONAL")
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return {name: message_factory.GetMessageClass(pool.FindMessageTypeByName(f"shop.{name}")) for name in names}
