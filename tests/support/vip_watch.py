"""A client that waits silently, as for a watch. Its argument is the server's address.

It makes a request at the start and for each line of its input, and prints `ok` for each answer.
When the connection ends, it prints how.
"""

import select
import socket
import ssl
import sys


def say(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


def main(address):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    request = b"GET / HTTP/1.1\r\nHost: any\r\n\r\n"
    with context.wrap_socket(socket.create_connection((address, 6443))) as connection:
        connection.sendall(request)
        while True:
            if connection not in select.select([connection, sys.stdin], [], [])[0]:
                sys.stdin.readline()
                connection.sendall(request)
            elif not connection.recv(999):
                return
            else:
                say("ok")


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    finally:
        say("ended")
