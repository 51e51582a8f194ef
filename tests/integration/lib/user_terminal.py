"""An interactive shell in a pseudoterminal, into which a test types as a user would."""
import contextlib
import fcntl
import os
import re
import signal
import subprocess
import termios
import threading

from harness import wait_until


def _lead_session():
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    for number in signal.SIGINT, signal.SIGQUIT, signal.SIGHUP:
        signal.signal(number, signal.SIG_DFL)


class UserTerminal:
    def __enter__(self):
        self.keyboard, self.device = os.openpty()
        termios.tcsetwinsize(self.device, (50, 200))
        self.text, self._read = '', 0
        self._shell = subprocess.Popen(
            ['bash', '--norc', '--noediting', '-i'], stdin=self.device, stdout=self.device,
            stderr=self.device, start_new_session=True, preexec_fn=_lead_session,
            env=os.environ | {'PS1': '<status $?>', 'TERM': 'xterm', 'HISTFILE': '/dev/null'})
        threading.Thread(target=self._copy, daemon=True).start()
        self.wait()
        return self

    def __exit__(self, *_):
        self._shell.send_signal(signal.SIGHUP)
        self._shell.wait(timeout=100)
        print(self.text.replace('\x1b', '^['))

    def _copy(self):
        with contextlib.suppress(OSError):
            while data := os.read(self.keyboard, 4096):
                self.text += data.decode(errors='replace')

    def type(self, keys):
        os.write(self.keyboard, keys.encode())

    def expect(self, pattern):
        """Waits for output that follows the previous match."""
        search = re.compile(pattern).search
        wait_until(lambda: search(self.text, self._read))
        match = search(self.text, self._read)
        self._read = match.end()
        return match

    def wait(self):
        """Waits for the prompt, and returns the exit status of the command."""
        return int(self.expect(r'<status (\d+)>')[1])
