import { once } from 'node:events';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../src/ssh/connect.ts';
import { resolveTarget } from '../../src/ssh/target.ts';

const dialTimeoutMs = 200;

it('does not blame the network for a connection that was accepted while this process was busy', async () => {
  const server = createServer((peer) => peer.on('error', () => {})).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const dial = Socket.prototype.connect;
  const spy = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket, ...args) {
    // Stands for loading modules on a slow machine: after the dial has begun, and before its answer is read.
    setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * dialTimeoutMs));
    return dial.apply(this, args);
  });
  onTestFinished(() => spy.mockRestore());
  const target = await resolveTarget(
    { name: 'node1', ansible_host: '127.0.0.1', ansible_port: port, ansible_ssh_args: '-F none' },
    { dialTimeoutMs },
  );

  await expect(connect(target)).rejects.toMatchObject({
    code: 'CONNECT_TIMED_OUT',
    message: expect.stringContaining('the server sent nothing'),
  });
});
