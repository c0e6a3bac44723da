# Every target works on a clean clone and sets up what it needs in .venv; `make test ARGS="-k retry -x"` passes options on.

# The first that is new enough makes .venv. `make PYTHON=/path/to/python3` names another.
PYTHON ?= python3 python3.15
IS_NEW_ENOUGH := -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null
VENV := .venv
BIN := $(VENV)/bin
PIP := $(BIN)/python -m pip --disable-pip-version-check install --quiet
ARGS ?=
# Tests and benchmarks start hundreds of programs. Without cached bytecode, each would compile acemq again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: demo demo-jobs deck test test-ci test-full fuzz mutate simulate soak bytecode
.PHONY: check check-style check-pyright check-mypy check-docs bench bench-quick docs docs-update screens dist clean always

# The extra with the driver that ACEMQ_URL needs, if the demo does not install it anyway.
DEMO_URL := $(value ACEMQ_URL)
DEMO_DRIVER := $(if $(filter postgres%,$(DEMO_URL)),postgres)$(if $(filter mariadb% mysql%,$(DEMO_URL)),mysql)$(if $(filter sqs%,$(DEMO_URL)),aws)$(if $(filter kafka%,$(DEMO_URL)),kafka)

demo: $(VENV)/demo.stamp $(DEMO_DRIVER:%=$(VENV)/driver-%.stamp)
	@$(BIN)/python -m examples.flights $(ARGS)

demo-jobs: $(VENV)/demo.stamp
	@$(BIN)/python -m examples.nightly

deck: $(VENV)/deck.stamp
	@$(BIN)/acemq deck --demo $(ARGS)

# Much of what tests do is wait for servers, so more of them run at once than there are cores. Each process starts with
# neighbouring tests, which share their servers. tests/README.md says which tests are in which tier.
PARALLEL := --numprocesses 4 --dist worksteal

test: bytecode
	@$(BIN)/python -m pytest $(PARALLEL) -m "not full" $(ARGS)

# The tests that CI runs besides.
test-ci: bytecode
	@$(BIN)/python -m tests.full --ci $(ARGS)

# In a new clone, each process of a test run would otherwise compile the same files at the same time.
# pytest only imports the test files here. It ends with status 5, as it finds no test with these names.
bytecode: $(VENV)/bytecode.stamp

$(VENV)/bytecode.stamp: $(VENV)/dev.stamp
	@$(BIN)/python -m compileall -q acemq
	@$(BIN)/python -m pytest --collect-only -qqq -o python_functions=no_test -o python_classes=NoTest || test $$? = 5
	@touch $@

# The parts of tests/full/parts.py that have not passed at this commit. `PART=crash` runs one, and `ARGS=tests/app` a folder.
test-full: bytecode
	@$(BIN)/python -m tests.full $(if $(PART),--part $(PART)) $(ARGS)

# All targets in turn, ten minutes each. `TARGET=cron` runs one, and `ARGS=--seconds=60` sets the seconds.
fuzz: $(VENV)/dev.stamp
	@$(BIN)/python -m tests.fuzz $(TARGET) $(ARGS)

# All groups of tests/mutation/groups.toml, or `GROUP=once`. `make -j2 mutate` runs two at once.
mutate: $(addprefix mutate-,$(or $(GROUP),once outbox partition leases replay))

mutate-%: $(VENV)/mutate.stamp
	@$(BIN)/python -m tests.mutation $* $(ARGS)

simulate: $(VENV)/dev.stamp
	@$(BIN)/python -m tests.simulation $(ARGS)

soak: $(VENV)/dev.stamp
	@$(BIN)/python -m tests.soak $(ARGS)

# Its parts are independent, so `make -j2 check` runs two at once.
check: check-style check-pyright check-mypy check-docs docs

check-style: $(VENV)/dev.stamp
	$(BIN)/ruff check
	$(BIN)/ruff format --check
	$(BIN)/lint-imports --no-cache --no-logo
	$(BIN)/python -m tests.support.time_limits

# Without the variable, pyright asks the registry at each run whether there is a newer one.
check-pyright: $(VENV)/dev.stamp
	PYRIGHT_PYTHON_IGNORE_WARNINGS=1 $(BIN)/pyright --pythonpath $(BIN)/python

check-mypy: $(VENV)/dev.stamp
	$(BIN)/mypy

check-docs: $(VENV)/dev.stamp
	$(BIN)/python -m docs.update --check

bench: $(VENV)/bench.stamp
	@$(BIN)/python -m benches $(ARGS)

bench-quick: $(VENV)/bench.stamp
	@$(BIN)/python -m benches --quick $(or $(ARGS),backlogs enqueues steps)

docs: $(VENV)/dev.stamp
	$(BIN)/python -m docs.website

# Programs, outputs, screens and tables, written into the pages that show them.
docs-update: $(VENV)/dev.stamp
	@$(BIN)/python -m docs.update

# The wheel and the source archive of the last commit. Their README links to REPOSITORY.
dist: $(VENV)/release.stamp
	rm -rf dist
	$(BIN)/python -m docs.release "$(REPOSITORY)"

# The screens of the command line, taken anew in a real terminal, and the picture of the Deck, in Chromium.
screens: $(VENV)/dev.stamp
	@$(BIN)/python -m tests.cli.screens docs/screens
	@$(BIN)/python -m docs.deck_picture
	@$(BIN)/python -m docs.update

clean:
	rm -rf $(VENV) build dist site .mypy_cache .pytest_cache .ruff_cache .import_linter_cache .hypothesis
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

# A stamp says which of the extras are installed, for the pyproject.toml that it is newer than.

# The demo ends with commands that open its data in the command line and the Deck.
$(VENV)/demo.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable '.[rabbitmq,redis,sql,jobs,cli,deck]'
	@touch $@

$(VENV)/deck.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable '.[cli,deck,jobs,sql]'
	@touch $@

$(VENV)/driver-%.stamp: $(VENV)/demo.stamp
	$(PIP) --editable '.[$*]'
	@touch $@

$(VENV)/dev.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable '.[all]' --group dev
	@touch $@

# arq would hold redis-py at an old version for all that is measured. It also runs on the newest one.
$(VENV)/bench.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable '.[all]' --group bench
	$(PIP) --no-deps 'arq>=0.28,<0.29'
	@touch $@

$(VENV)/release.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable . --group release
	@touch $@

$(VENV)/mutate.stamp: pyproject.toml $(VENV)/python.stamp
	$(PIP) --editable '.[all]' --group mutate
	@touch $@

# A .venv of an older Python is replaced, and so is one whose Python is gone or has no pip.
HAS_VENV := $(shell $(BIN)/python $(IS_NEW_ENOUGH) && $(BIN)/python -c 'import pip' 2>/dev/null && echo yes)

# The version is asked for outside of the clone, where .python-version makes pyenv's python3 fail if it has no 3.15.
$(VENV)/python.stamp: $(if $(HAS_VENV),,always)
ifndef HAS_VENV
	@create=$$(for each in $(PYTHON); do $$each $(IS_NEW_ENOUGH) && echo "$$each -m venv" && exit; done; \
		command -v uv >/dev/null && echo "uv venv --seed --python 3.15"); \
	if [ -z "$$create" ]; then \
		found=$$($(firstword $(PYTHON)) -V 2>/dev/null || { cd / && $(firstword $(PYTHON)) -V 2>/dev/null; }); \
		echo "acemq needs Python 3.15, and found $${found:-none}. Install 3.15," \
			"or install uv, with which make runs: uv venv --seed --python 3.15" >&2; \
		exit 1; \
	fi; \
	if [ -e $(VENV) ]; then echo "Replacing $(VENV), which lacks Python 3.15 or pip"; rm -rf $(VENV); fi; \
	echo "$$create $(VENV)"; $$create $(VENV)
endif
	@touch $@
