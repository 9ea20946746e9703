/**
 * Simulates a distant host without the kernel's `tc netem`: a TCP relay on this machine that passes everything on half a round trip later.
 * A new connection costs a round trip and a half before its first byte arrives, as its handshake would.
 */
import { writeFile } from 'node:fs/promises';
import { connect as connectSocket, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import type { FakeFleet } from '../test/fleet/nodes.ts';

/** A relay to one host. */
interface Distance {
  /** Its port on 127.0.0.1. */
  readonly port: number;
  readonly close: () => Promise<void>;
}

/** An inventory whose nodes are reached through relays. They keep their addresses, by which they reach each other. */
export async function distantInventory(
  nodes: FakeFleet,
  roundTripMs: number,
): Promise<{ readonly inventory: string; readonly close: () => Promise<void> }> {
  const relays = new Map<unknown, Distance>();
  for (const { address, port } of nodes.nodes)
    relays.set(address, await distanceTo(address, port, roundTripMs));
  const throughRelay = (_key: unknown, value: unknown): unknown => {
    const address = (value as { ansible_host?: string } | null)?.ansible_host;
    const relay = relays.get(address);
    if (relay === undefined) return value;
    const options = `-o HostName=127.0.0.1 -o HostKeyAlias=${address}`;
    return { ...(value as object), ansible_port: relay.port, ansible_ssh_extra_args: options };
  };
  const inventory = path.join(nodes.directory, 'distant.yml');
  await writeFile(inventory, stringify(parse(nodes.inventoryText(), throughRelay)));
  const close = async (): Promise<void> => {
    await Promise.all([...relays.values()].map((relay) => relay.close()));
  };
  return { inventory, close };
}

async function distanceTo(host: string, port: number, roundTripMs: number): Promise<Distance> {
  const open = new Set<Socket>();
  const server = createServer({ noDelay: true }, (near) => {
    const connected = performance.now() + 1.5 * roundTripMs;
    const far = connectSocket({ host, port, noDelay: true });
    for (const socket of [near, far]) {
      open.add(socket);
      socket.on('close', () => open.delete(socket));
    }
    carry(near, far, roundTripMs / 2, connected);
    carry(far, near, roundTripMs / 2, connected);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the relay has no port');
  return {
    port: address.port,
    close: async () => {
      for (const socket of open) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Passes everything on in order, delayed, and nothing before the connection is open. */
function carry(from: Socket, to: Socket, delayMs: number, notBefore: number): void {
  const waiting: { readonly due: number; readonly act: () => void }[] = [];
  const handOn = (): void => {
    for (let next = waiting[0]; next !== undefined; next = waiting[0]) {
      const early = next.due - performance.now();
      if (early > 0) {
        setTimeout(handOn, Math.ceil(early));
        return;
      }
      waiting.shift();
      next.act();
    }
  };
  const later = (act: () => void): void => {
    waiting.push({ due: Math.max(performance.now() + delayMs, notBefore), act });
    if (waiting.length === 1) handOn();
  };
  from.on('data', (chunk) => later(() => to.write(chunk)));
  from.on('end', () => later(() => to.end()));
  from.on('error', () => to.destroy());
}
