"""Waits of each kind on a volume. The actor ends each one after a second."""

import ctypes
import fcntl
import mmap
import os
import select
import socket
import sys
import time

IN_CREATE = 0x100
LARGE = 1 << 20
libc = ctypes.CDLL(None)


def opened(name):
    return os.open(name, os.O_RDWR | os.O_CREAT)


def mapped_semaphore():
    file = opened("semaphore")
    os.ftruncate(file, 64)
    return (ctypes.c_char * 64).from_buffer(mmap.mmap(file, 64))


def actor():
    if os.path.exists("fifo"):
        time.sleep(1000)  # It has been restarted.
    first, second, semaphore = opened("flock"), opened("lockf"), mapped_semaphore()
    fcntl.flock(first, fcntl.LOCK_EX)
    fcntl.lockf(second, fcntl.LOCK_EX)
    held = opened("held")
    fcntl.flock(held, fcntl.LOCK_EX)
    libc.sem_init(semaphore, 1, 0)
    os.mkfifo("fifo")
    fifo, listener = opened("fifo"), socket.socket(socket.AF_UNIX)
    listener.bind("socket")
    listener.listen()
    print("ready", flush=True)
    peer, _ = listener.accept()
    for act in [
        lambda: fcntl.flock(first, fcntl.LOCK_UN),
        lambda: os.close(second),
        lambda: os.mkdir("new"),
        lambda: peer.send(b"x"),
        lambda: peer.recv(LARGE, socket.MSG_WAITALL),
        lambda: os.write(fifo, b"x"),
        lambda: os.write(fifo, b"x"),
        peer.close,
        lambda: libc.sem_post(semaphore),
    ]:
        time.sleep(1)
        act()
    time.sleep(50)
    os.close(held)
    time.sleep(1000)


def waiter():
    events, fifo = libc.inotify_init(), opened("fifo")
    libc.inotify_add_watch(events, b".", IN_CREATE)
    peer, epoll = socket.socket(socket.AF_UNIX), select.epoll()
    peer.connect("socket")
    epoll.register(peer, select.EPOLLIN)
    for name, wait in {
        "flock": lambda: fcntl.flock(opened("flock"), fcntl.LOCK_EX),
        "lockf": lambda: fcntl.lockf(opened("lockf"), fcntl.LOCK_EX),
        "inotify": lambda: os.read(events, 999),
        "recv": lambda: peer.recv(1),
        "send": lambda: peer.sendall(bytes(LARGE)),
        "read": lambda: os.read(fifo, 1),
        "select": lambda: select.select([fifo], [], []),
        "epoll": epoll.poll,
        "sem_wait": lambda: libc.sem_wait(mapped_semaphore()),
    }.items():
        start = time.monotonic()
        wait()
        assert 0.99 < time.monotonic() - start < 1.01, name
    # A kill of the actor releases this lock early.
    start = time.monotonic()
    fcntl.flock(opened("held"), fcntl.LOCK_EX)
    print(f"the last wait took {time.monotonic() - start:.0f} s")


os.chdir("/srv/volume")
{"actor": actor, "waiter": waiter}[sys.argv[1]]()
