import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { GatheringSocket } from '../../src/ssh/ssh2-login.ts';

it('sends many writes of one tick in two, whole and in order, also right before its end', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const received = once(server, 'connection').then(([peer]) => text(peer));
  const socket = new GatheringSocket().connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  const sends = [vi.spyOn(socket, '_write'), vi.spyOn(socket, '_writev')];
  const parts = Array.from({ length: 100 }, (_, index) => `${index} `);
  for (const part of parts) socket.write(Buffer.from(part));
  socket.end();
  expect(await received).toBe(parts.join(''));
  expect(sends.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});
