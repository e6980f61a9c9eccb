# The commands of the README, and what they are made of. `make help` lists them.
#
# Everything runs on a fresh Debian 12 as root or with sudo: `make setup` installs the packages and a Rust toolchain is expected (rustup).

SHELL := /bin/bash
CACHE := $(if $(WHEELHOUSE_CACHE),$(WHEELHOUSE_CACHE),$(if $(XDG_CACHE_HOME),$(XDG_CACHE_HOME),$(HOME)/.cache)/wheelhouse)
# Outside the checkout, so that a fresh clone reuses what an older one built.
export CARGO_TARGET_DIR ?= $(CACHE)/target
BIN := $(CARGO_TARGET_DIR)/release

# The pinned compiler. Finding it may download it, which `make help` should not do.
ifneq ($(filter-out help clean,$(MAKECMDGOALS)),)
export RUSTUP_TOOLCHAIN := $(shell RUSTUP_TOOLCHAIN='$(RUSTUP_TOOLCHAIN)' tools/toolchain)
endif

# The archive's directory is worked out once per make, after `setup` has brought the compiler.
ROCKSDB = archive="$$(tools/rocksdb-archive)" && export ROCKSDB_LIB_DIR="$$archive" ROCKSDB_STATIC=1 &&

.PHONY: help setup build programs tuned up package terraform test lint generate bench soak conformance compare clean

help:
	@echo "make up [ADDRESS=IP]  build, start a whole service here, sign up a demo tenant, create cluster 'demo', write demo.kubeconfig"
	@echo "make package  Debian packages, programs, container image, SBOM and checksums, in dist/"
	@echo "make terraform  put the Terraform provider where terraform finds it"
	@echo "make test [TEST=FILTER]  all in-process tests, and the main user stories with real processes"
	@echo "make test-service [TEST=FILTER]  the other tests that start a service; needs nextest or micromamba"
	@echo "make test-peers [TEST=FILTER]  the tests with Terraform, a browser, packages, AWS, Kubernetes and clients, and the guides; needs micromamba"
	@echo "make test-all  those three tiers, and rustdoc"
	@echo "make check CRATE=NAME [TEST=FILTER]  the unit tests of one crate"
	@echo "make suite NAME=SUITE [TEST=FILTER]  one suite, after building the programs"
	@echo "make quick [BASE=COMMIT]  the fast linters, and the tests that a change can affect, without those that start a service"
	@echo "make seeds [SEED=N]  the randomised tests with other seeds"
	@echo "make build  the binaries, in $(BIN)"
	@echo "make bench [ARGS=PART] [PROFILE=release]  figures of the tuned programs, one JSON line each"
	@echo "make instructions [ARGS=record]  compare the instructions of single requests with the recorded counts, or record them"
	@echo "make aws-model  boot the AWS modules' hosts against a model of AWS"
	@echo "make vm-test  a node in QEMU with cgroup v2, systemd, containerd 2, AppArmor, NFS and firewalls, and node groups on libvirt; ARGS=--help lists the options"
	@echo "make soak [ARGS=PART]  every slow test, fresh seeds, power cuts, the model test, kill -9 and churn: several hours; tools/soak lists the parts"
	@echo "make fuzz [ARGS=TARGET]  fuzz each parser and each shortcut for a minute; ARGS=--list names the targets"
	@echo "make conformance  Kubernetes' conformance suite, from the e2e.test that E2E_TEST names"
	@echo "make e2e  Kubernetes' other end-to-end tests, from E2E_TEST and the images in E2E_IMAGES; ARGS=--help lists the options"
	@echo "make ecosystem [ARGS=PROGRAM]  clients in five languages, Spark, Argo CD and operators on a cluster; ARGS=--help lists them"
	@echo "make upgrade-test BASE=VERSION|COMMIT|FOLDER  rolling upgrade from an older build, and rollback, under load"
	@echo "make compare  differences from kube-apiserver 1.34, or from the one that WHEELHOUSE_KUBE_APISERVER names; ARGS=--nodes: from the kubelet"
	@echo "make lint   both of the following"
	@echo "make format-check  rustfmt, shellcheck, ruff and mypy on new files"
	@echo "make deep-lint  clippy, rustdoc, gofmt and go vet on new files, links, dependencies, and that generated code is current"
	@echo "make release-check [ARGS=STEP]  what a release must pass; see docs/contributing/releasing.md"
	@echo "make generate  write the generated code and manual pages"
	@echo "make next-minor V=1.38 SOURCE=FOLDER [DEFINITIONS=FILE]  generate a minor's tables from Kubernetes' sources, and list what is left to write"

setup:
	@tools/setup

build:
	@tools/setup build
	$(ROCKSDB) cargo build --release --locked

programs:
	@tools/programs

up: programs
	@tools/up $(ARGS)

tuned:
	@tools/programs tuned

package: tuned
	@tools/setup package
	@tools/arm64
	@PYTHONPATH=tools python3 -m package "$(CARGO_TARGET_DIR)/tuned" dist

terraform: build
	@tools/terraform

.PHONY: test-service test-peers test-all
test: TIERS = test
test-service: TIERS = service
test-peers: TIERS = peers
test-all: TIERS = test service peers
test-all: export WHEELHOUSE_BESIDE_TESTS = make rustdoc
# The report is written in Python, which a bare machine lacks.
test test-service test-peers test-all:
	@tools/provision check $(TIERS)
	@tools/setup python
	@WHEELHOUSE_FILTER='$(TEST)' tools/ci/report tools/test $(TIERS)

.PHONY: check suite quick seeds
check:
	@tools/setup test
	@tools/ci/report tools/ci/check "$(CRATE)" $(TEST) $(ARGS)

suite: setup
	@tools/ci/report tools/ci/suite "$(NAME)" $(TEST) $(ARGS)

quick:
	@tools/setup test
	@tools/setup lint
	@tools/ci/report tools/ci/quick $(BASE)

seeds: setup
	@set -e; . tools/environment.sh; tools/provision peers >/dev/null; tools/ci/report tools/ci/seeds $(TEST) $(ARGS)

.PHONY: format-check deep-lint rustdoc
lint: format-check deep-lint

format-check:
	@tools/setup lint
	@tools/ci/step "format and scripts" tools/lint rustfmt shellcheck ruff mypy

deep-lint: CHECKS = links dependencies go clippy rustdoc
deep-lint:
	@tools/setup build
	@$(ROCKSDB) status=0 && for check in $(CHECKS); do tools/ci/step $$check tools/lint $$check || status=1; done && \
	tools/ci/step "generated code" tools/codegen/generate check && exit $$status

rustdoc:
	@tools/setup build
	@$(ROCKSDB) tools/ci/step rustdoc tools/lint rustdoc

.PHONY: release-check
release-check:
	@tools/setup lint
	@tools/release-check $(ARGS)

generate: setup
	$(ROCKSDB) tools/codegen/generate

.PHONY: next-minor
next-minor:
	@tools/setup lint
	@tools/codegen/next-minor "$(V)" "$(SOURCE)" $(if $(DEFINITIONS),--definitions "$(DEFINITIONS)")

# PROFILE=release measures the programs of `make build`, which link in seconds.
bench: PROFILE = tuned
bench: setup build
	@tools/programs $(PROFILE)
	tools/cargo-build $(PROFILE) -p wheelhouse-bench
	$(ROCKSDB) PROFILE=$(PROFILE) WHEELHOUSE_BIN="$(CARGO_TARGET_DIR)/$(PROFILE)" tools/bench $(ARGS)

.PHONY: instructions
instructions:
	@tools/setup instructions
	@$(ROCKSDB) tools/ci/step "instruction counts" tools/instructions $(ARGS)

compare: $(if $(filter --nodes,$(ARGS)),programs)
	@tools/setup lint
	@tools/setup build
	$(if $(filter --nodes,$(ARGS)),,$(ROCKSDB) cargo build --release --locked -p wheelhouse-apiserver --example local)
	@tools/suites/compare $(ARGS)

conformance: build
	@tools/conformance $(ARGS)

.PHONY: e2e
e2e: build
	@set -e; . tools/environment.sh; PYTHONPATH=tests python3 -m e2e $(ARGS)

.PHONY: ecosystem
ecosystem: setup build
	@tools/setup ecosystem && PYTHONPATH=tests:tools python3 -m ecosystem $(ARGS)

.PHONY: upgrade-test
upgrade-test: setup
	$(ROCKSDB) tools/release/upgrade-test "$(BASE)"

.PHONY: aws-model
aws-model: setup build
	@tools/suites/aws-model

.PHONY: vm-test
vm-test: setup build
	@tools/suites/vm-test $(ARGS)

soak: setup
	@tools/ci/report tools/soak $(ARGS)

.PHONY: fuzz
fuzz:
	@tools/setup build
	@tools/suites/fuzz $(ARGS)

clean:
	rm -rf "$(CARGO_TARGET_DIR)"
