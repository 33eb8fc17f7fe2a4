# Each request lists the lines of its stack, by their comments.
import asyncio
import multiprocessing
import socket
import threading
import time

ADDRESS = ("127.0.1.2", 80)


def request(text):
    socket.create_connection(ADDRESS).sendall(text.encode())  # write


def größe():
    for attempt in range(300):
        # By then, the interpreter has specialized the bytecode.
        if attempt == 299:
            request(  # loop
                "write loop unicode",
            )


def descend(depth):
    if depth == 0:
        return request("write bottom " + "deeper " * 60 + "top")  # bottom
    return descend(depth - 1)  # deeper


def work(text):
    time.sleep(1)
    request(text)  # work


class Resource:
    def __del__(self):
        request("write finalizer")  # finalizer


async def handle():
    _, writer = await asyncio.open_connection(*ADDRESS)
    writer.write(b"coroutine task")  # coroutine
    # The event loop writes this, after the coroutine has moved on.
    _, writer = await asyncio.open_connection(*ADDRESS)
    asyncio.get_running_loop().call_soon(writer.write, b"none")
    await asyncio.sleep(1)


def on_timer():
    request("write callback")  # callback


async def serve():
    asyncio.get_running_loop().call_soon(on_timer)
    await handle()  # task


request("write main")  # main
größe()  # unicode
descend(60)  # top
Resource()
template = compile("request('write template')", __file__ + ".html", "exec")
exec(template)  # noqa: S102 # template
# Line 0 is no line, so the stack ends before this frame.
unnumbered = (lambda: request("write")).__code__.replace(co_firstlineno=0)
exec(unnumbered)  # noqa: S102

thread = threading.Thread(target=work, args=["write work"])
other = threading.Thread(target=time.sleep, args=[5])
thread.start()
other.start()
work("write work beside")  # beside
other.join()

worker = multiprocessing.get_context("fork").Process(target=work, args=["write work"])
worker.start()
worker.join()

asyncio.run(serve())
