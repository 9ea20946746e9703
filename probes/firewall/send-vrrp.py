# Sends one packet of VRRP, which is IP protocol 112, to the address in its argument.
import socket
import sys

address = sys.argv[1]
family = socket.AF_INET6 if ":" in address else socket.AF_INET
socket.socket(family, socket.SOCK_RAW, 112).sendto(bytes(8), (address, 0))
