from acemq import App, ApplyMode, Topology, TopologyMode

app = App(name="shipping", topology=TopologyMode.VERIFY)
app.declare(Topology().queue("orders"), mode=ApplyMode.VERIFY)
