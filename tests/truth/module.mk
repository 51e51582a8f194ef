.PHONY: truth
truth: all ## compare the verdicts of whole runs with the truth table: all pairs, or CELLS (names or patterns)
	@PATH="$(abspath $(BUILD))/bin:$$PATH" $(RUN_ENV) python3 -B tests/truth/run.py $(CELLS:%='%')
