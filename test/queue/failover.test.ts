/** Redis' own FAILOVER behind one address, as with a load balancer or a name in DNS: open connections stay with the former primary. */
import { once } from 'node:events';
import { type AddressInfo, createServer, connect as dial, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { parseQueueAddress } from '../../src/queue/address.ts';
import { presentWorkers } from '../../src/queue/pools.ts';
import { asQueueError, committed, connect, openQueue } from '../../src/queue/redis.ts';
import { QueueLab, shops } from './queue-lab.ts';
import { RedisServer } from './redis-server.ts';

const quickSync = ['masterauth admin', 'repl-diskless-sync no'];

interface Pair {
  readonly url: string;
  readonly next: RedisServer;
  /** Resolves when the replica is the primary. */
  failOver(): Promise<void>;
  /** New connections go to the new primary after this many more to the former one. */
  moveAddress(after?: number): void;
}

async function withReplica(primary: RedisServer): Promise<Pair> {
  const next = await RedisServer.start(() => [...quickSync, `replicaof 127.0.0.1 ${primary.port}`]);
  let toFormer = Number.POSITIVE_INFINITY;
  const sockets = new Set<Socket>();
  const front = createServer((client) => {
    toFormer -= 1;
    const server = dial((toFormer < 0 ? next : primary).port, '127.0.0.1');
    for (const socket of [client, server]) sockets.add(socket.on('error', () => {}));
    client.pipe(server).pipe(client);
  }).listen(0, '127.0.0.1');
  onTestFinished(async () => {
    front.close();
    for (const socket of sockets) socket.destroy();
    await next[Symbol.asyncDispose]();
  });
  await once(front, 'listening');
  const untilReported = (pattern: RegExp): Promise<void> =>
    expect
      .poll(() => primary.ask((redis) => redis.info('replication')), { timeout: 60_000 })
      .toMatch(pattern);
  await untilReported(/state=online/);
  return {
    url: primary.url().replace(/\d+$/, String((front.address() as AddressInfo).port)),
    next,
    async failOver() {
      await primary.ask((redis) => redis.call('FAILOVER'));
      await untilReported(/role:slave.*no-failover/s);
    },
    moveAddress(after = 0) {
      toFormer = after;
    },
  };
}

test.each(['transaction', 'job'])(
  'a %s that the former primary refuses is written once to the new one',
  async (kind) => {
    await using primary = await RedisServer.start(() => quickSync);
    const pair = await withReplica(primary);
    const redis = await connect(parseQueueAddress(pair.url, '--queue'), { emit: () => {} });
    onTestFinished(() => redis.disconnect());
    const queue = openQueue(redis, 'jobs');
    await queue.waitUntilReady();
    await pair.failOver();
    pair.moveAddress(2);
    if (kind === 'job') await queue.add('', {});
    else await committed(() => redis.multi().incr('fleet:jobs:id').pexpire('fleet:jobs:id', 600_000));
    expect(await pair.next.ask((admin) => admin.get('fleet:jobs:id'))).toBe('1');
  },
);

test('a replica that the address keeps leading to is named as one', async () => {
  await using redis = await RedisServer.start(() => ['replicaof 127.0.0.1 1']);
  const refusal = await redis.ask((admin) => admin.set('a', 1)).catch((error: unknown) => error);
  expect(asQueueError(refusal, parseQueueAddress(redis.url(), '--queue'))).toMatchObject({
    code: 'QUEUE_SETTING',
    message: expect.stringMatching(/is a replica$/),
  });
});

test('a worker follows a failover, and takes jobs from the new primary', async () => {
  await using lab = await QueueLab.start(shops({ one: 'north' }), () => quickSync);
  const pair = await withReplica(lab.redis);
  const env = { FLEET_QUEUE: pair.url };
  const worker = await lab.worker([], { env });
  await pair.failOver();
  pair.moveAddress();
  await pair.next.ask((admin) => admin.del('fleet:workers'));
  await expect.poll(() => pair.next.ask(presentWorkers), { timeout: 60_000 }).toHaveLength(1);
  expect((await lab.run(['status', '--all'], { env })).stdout).toMatch(/one +failed.*UNREACHABLE/);
  expect(worker.stderr).toContain('one: status at ');
  expect(worker.stderr).not.toContain('memory and disk');
});
