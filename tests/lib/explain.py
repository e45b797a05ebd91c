# SPDX-License-Identifier: MIT
"""Describe a check that stayed false: its source text, and the values that it compares.

A check such as "lambda: len(os.listdir(top)) == 3" returns only False.  To show the number, this
module runs a copy of the check once more, in which each operand is recorded.
"""

import ast
import inspect
import os

LONGEST_VALUE = 2000  # characters


def find_definition(code):
    """Return the syntax tree of the lambda or function that has this code object."""
    with open(code.co_filename, encoding="utf-8") as file:
        module = ast.parse(file.read())
    places = [(line, column) for line, _, column, end in code.co_positions() if line and end]

    def is_candidate(node):
        if isinstance(node, ast.FunctionDef):
            first_line = min(part.lineno for part in [node, *node.decorator_list])
            return node.name == code.co_name and first_line == code.co_firstlineno
        if not isinstance(node, ast.Lambda) or node.lineno != code.co_firstlineno:
            return False
        start, end = (node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset)
        return all(start <= place <= end for place in places)

    # Outer nodes come first, so the last candidate is the innermost of nested lambdas.
    return [node for node in ast.walk(module) if is_candidate(node)][-1]


class RecordOperands(ast.NodeTransformer):
    """Pass the operands of comparisons, and the other outermost values, through _record()."""

    def record(self, node):
        if isinstance(node, ast.Constant) or isinstance(getattr(node, "ctx", None), ast.Store):
            return node
        text = ast.Constant(ast.unparse(node))
        if any(isinstance(part, ast.Compare) for part in ast.walk(node)):
            node = self.generic_visit(node)
        return ast.Call(ast.Name("_record", ast.Load()), [text, node], [])

    visit_Call = visit_Subscript = record

    def visit_Compare(self, node):
        return ast.Compare(self.record(node.left), node.ops, [*map(self.record, node.comparators)])


def record_values(check, definition):
    """Run a recording copy of the check.  Return the last value of each operand, by its text."""
    values = {}

    def record(text, value):
        values[text] = value
        return value

    body = [ast.Return(definition.body)] if isinstance(definition, ast.Lambda) else definition.body
    module = ast.parse("def _copy(): pass")
    module.body[0].body = [RecordOperands().visit(statement) for statement in body]
    cells = zip(check.__code__.co_freevars, check.__closure__ or ())
    names = {**check.__globals__, **{name: cell.cell_contents for name, cell in cells},
             **inspect.getcallargs(check), "_record": record}
    exec(compile(ast.fix_missing_locations(module), check.__code__.co_filename, "exec"), names)
    try:
        names["_copy"]()
    except OSError:
        pass  # the caller reports the error of the check itself
    return values


def shorten(value):
    text = repr(value)
    return text if len(text) <= LONGEST_VALUE else text[:LONGEST_VALUE] + "..."


def describe_check(check):
    """Return lines of text: what the check is, where it is, and the values that it sees now."""
    if not inspect.isfunction(check) and not inspect.ismethod(check):
        return [shorten(check)]
    code = check.__code__
    place = f"{os.path.basename(code.co_filename)}:{code.co_firstlineno}"
    lines = [f"{check.__name__}() at {place}"]
    try:
        definition = find_definition(code)
        if isinstance(definition, ast.Lambda):
            lines = [f"{ast.unparse(definition.body)} at {place}"]
        values = record_values(check, definition)
    except Exception as error:  # for example "nonlocal"; it must not hide the failed wait
        return lines + [f"its operands are unknown: {error!r}"]
    return lines + [f"{text} = {shorten(value)}" for text, value in values.items()]
