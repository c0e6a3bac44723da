"""Runs under Wine: `interrupt.py TEXT WORD…` starts Python with these words, and presses Ctrl-C once it prints TEXT."""

import ctypes
import signal
import subprocess
import sys

CTRL_C_EVENT = 0
ALL_OF_THIS_CONSOLE = 0

text, *words = sys.argv[1:]
kernel = ctypes.windll.kernel32
kernel.FreeConsole()  # Without a terminal, Wine gives a process a console that sends no events.
kernel.AllocConsole()
signal.signal(signal.SIGINT, lambda *_: None)
pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
with subprocess.Popen([sys.executable, *words], text=True, **pipes) as child:
    for line in child.stdout:
        print(line, end="")
        if text and text in line:
            text = ""
            kernel.GenerateConsoleCtrlEvent(CTRL_C_EVENT, ALL_OF_THIS_CONSOLE)
sys.exit(child.returncode)
