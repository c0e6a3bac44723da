"""A contract for import-linter: no module leads back to itself through its imports.

Lazy imports count, and so do those within functions and for type checkers. The linter's own contract compares whole
folders, and so would forbid two folders to use each other's modules.
"""

from graphlib import CycleError, TopologicalSorter

from importlinter import Contract, ContractCheck, fields, output


class NoCircles(Contract):
    allowed_imports = fields.SetField(subfield=fields.StringField(), default=frozenset())
    """Each is `importer -> imported`, and must close a circle."""

    def check(self, graph, verbose):
        allowed = {tuple(each.split(" -> ")) for each in self.allowed_imports}
        problems = [
            f"{importer} -> {imported} closes no circle, so remove it from allowed_imports"
            for importer, imported in sorted(allowed)
            if not closes_circle(graph, importer, imported)
        ]
        imports = {
            module: [each for each in graph.find_modules_directly_imported_by(module) if (module, each) not in allowed]
            for module in graph.modules
        }
        try:
            TopologicalSorter(imports).prepare()
        except CycleError as error:
            problems.append(" -> ".join(reversed(error.args[1])))
        return ContractCheck(kept=not problems, metadata={"problems": problems})

    def render_broken_contract(self, check):
        for problem in check.metadata["problems"]:
            output.print_error(problem)


def closes_circle(graph, importer, imported):
    return graph.direct_import_exists(importer=importer, imported=imported) and graph.chain_exists(imported, importer)
