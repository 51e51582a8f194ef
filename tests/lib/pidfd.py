"""Adds the functions for pidfds to a Python that was built for an old kernel, as conda-forge's is.

tests/python.sh installs this file as sitecustomize.py, so it must import nothing that is slow."""
import _signal
import os

PIDFD_SEND_SIGNAL, PIDFD_OPEN = 424, 434  # All processors have these numbers.


def call(*arguments: int) -> int:
    import ctypes
    result = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


if not hasattr(os, 'pidfd_open'):
    os.pidfd_open = lambda pid, flags=0: call(PIDFD_OPEN, pid, flags)
    _signal.pidfd_send_signal = lambda pidfd, number: call(PIDFD_SEND_SIGNAL, pidfd, number, 0, 0)
