"""A running program and a type checker find the same names in `acemq`."""

import ast
import inspect
import subprocess
import sys

import pytest

import acemq
import acemq.jobs


def declared_for_type_checkers():
    module = ast.parse(inspect.getsource(acemq))
    (block,) = [node for node in module.body if isinstance(node, ast.If) and ast.unparse(node.test) == "TYPE_CHECKING"]
    names = {}
    exec(ast.unparse(block.body), dict(vars(acemq)), names)
    return {name: value for name, value in names.items() if not name.startswith("_")}


def test_late_names_are_what_type_checkers_take_them_for():
    declared = declared_for_type_checkers()

    assert set(acemq.__all__) <= {*vars(acemq), *declared}
    assert declared == {name: getattr(acemq, name) for name in declared}


def test_dir_has_every_name():
    assert declared_for_type_checkers().keys() <= set(dir(acemq))


def test_a_misspelt_name_is_an_attribute_error_of_acemq():
    with pytest.raises(AttributeError, match="module 'acemq' has no attribute 'Jbos'"):
        acemq.Jbos()


def test_each_name_has_one_path():
    assert set(acemq.__all__).isdisjoint(acemq.jobs.__all__)
    assert [name for name, module in sys.modules.items() if name.startswith("acemq") and module.__name__ != name] == []


WITHOUT_EXTRAS = """
import inspect, sys
extras = ["aiobotocore", "botocore", "cryptography", "fastavro", "google.protobuf", "redis", "sqlalchemy"]
sys.modules.update(dict.fromkeys(extras))
import acemq
from acemq import *
print(*dict(inspect.getmembers(acemq)))
"""


def test_all_listed_names_can_be_read_without_the_extras():
    done = subprocess.run([sys.executable, "-c", WITHOUT_EXTRAS], capture_output=True, text=True, check=False)

    assert done.returncode == 0, done.stderr
    assert {"App", "MemoryJobStore"} <= set(done.stdout.split())


READING_EACH_NAME = """
import acemq.jobs, acemq.testing, contextlib
for name, module in list(sys.modules.items()):
    for attribute in dir(module) if name.startswith("acemq") else ():
        with contextlib.suppress(ImportError):
            getattr(module, attribute)
"""


def test_a_lazy_name_raises_only_an_import_error_without_the_extras():
    """Tools such as freezegun read each name of each module, and expect no other error."""
    subprocess.run([sys.executable, "-c", WITHOUT_EXTRAS + READING_EACH_NAME], check=True, stdout=subprocess.DEVNULL)


def test_no_class_loads_a_driver_by_the_annotation_of_a_field():
    """A dataclass, `Struct` or `TypedDict` resolves the lazy names of its fields when it is made."""
    program = "import acemq, acemq.jobs, acemq.testing, sys; acemq.App('memory://'); print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()

    assert {"sqlalchemy", "django", "redis", "aiormq", "pydantic", "cryptography", "anyio"}.isdisjoint(loaded)


def test_dir_imports_no_store():
    program = "import acemq, sys; dir(acemq); assert not {'acemq.jobs', 'redis', 'sqlalchemy'} & sys.modules.keys()"

    subprocess.run([sys.executable, "-c", program], check=True)
