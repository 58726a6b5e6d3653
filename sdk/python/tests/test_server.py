"""The life of the built-in server, on a Unix socket."""

import http.client
import os
import socket
import subprocess
import sys
import tempfile
import unittest

SERVICE = """
import sys, weir_sdk
app = weir_sdk.App()
@app.call("/f")
def wait(ctx, event):
    print("called", file=sys.stderr, flush=True)
    ctx.emit(sys.stdin.readline())
app.serve(socket=sys.argv[1])
"""
CALL = '{"version":1,"now":1,"keys":[{"key":"a","state":null,"events":[{"time":1,"value":1}]}]}'
HEADERS = {"Content-Type": "application/json"}


class TestServer(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path = os.path.join(directory.name, "s")

    def start(self):
        command = [sys.executable, "-c", SERVICE, self.path]
        # communicate() reads the pipe directly, so readline() must not read ahead into a buffer.
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0
        )
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process, process.stderr.readline()

    def connect(self):
        connection = http.client.HTTPConnection("service")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(self.path)
        self.addCleanup(connection.close)
        return connection

    def test_sigterm_closes_idle_connections_and_finishes_calls(self):
        process, _ = self.start()
        idle, busy = self.connect(), self.connect()
        for _ in range(2):
            idle.request("POST", "/f", '{"version":1,"keys":[]}', HEADERS)
            self.assertIn(b"partial", idle.getresponse().read())
        busy.request("POST", "/f", CALL, HEADERS)
        self.assertEqual(process.stderr.readline(), b"called\n")
        process.terminate()
        self.assertEqual(idle.sock.recv(1), b"")
        self.assertEqual(process.communicate(b"done")[1], b"")
        self.assertIn(b'"value":"done"', busy.getresponse().read())
        self.assertEqual(process.returncode, 0)
        self.assertFalse(os.path.exists(self.path))

    def test_only_the_socket_of_a_dead_process_is_replaced(self):
        first, _ = self.start()
        second, line = self.start()
        self.assertIn(b"in use", line + second.communicate()[1])
        first.kill()
        first.wait()
        self.assertIn(b"listening", self.start()[1])
