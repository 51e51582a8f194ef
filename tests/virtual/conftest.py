"""Cleans up under tests/runner, whose jobs end without calling Python's exit handlers."""
import fixture


def pytest_sessionfinish():
    fixture.INSTALLATION.cleanup()
