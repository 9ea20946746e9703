import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Secret } from '../../src/core/secrets/secret.ts';
import { sh } from '../../src/core/shell.ts';
import { ApiConnection } from '../../src/kubernetes/api-connection.ts';
import { create, sendWrite } from '../../src/kubernetes/api-write.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';
import { apiServer } from './api-server.ts';

const get = (path: string, deadlineMs?: number) => ({ method: 'GET', path, deadlineMs });

/** @param programs if given, the node has BusyBox's shell and only these programs of BusyBox */
function connect(kubeconfig: string, programs?: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-bin-'));
  const busybox = execFileSync('sh', ['-c', 'command -v busybox'], { encoding: 'utf8' }).trim();
  for (const name of programs ?? []) symlinkSync(busybox, join(folder, name));
  const host = new LocalConnection('node');
  const channels = { open: 0 };
  const connection = new ApiConnection((script, options) => {
    channels.open += 1;
    const own = programs === undefined ? script : sh`PATH=${folder}; exec ${busybox} sh -c ${script.text}`;
    return host.run(own, options).finally(() => {
      channels.open -= 1;
    });
  }, kubeconfig);
  onTestFinished(async () => {
    await connection.close();
    rmSync(folder, { recursive: true });
  });
  return Object.assign(connection, { channels });
}

describe.each([
  ['bash', undefined],
  ['BusyBox', ['cat', 'nc']],
])('through a node with %s', (_name, programs) => {
  it('many requests share one connection, large bodies stay whole, and nothing is left running', async () => {
    const server = await apiServer(({ body, headers }, response) => {
      expect(headers['accept-encoding']).toBe('gzip');
      response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync(body));
    });
    const connection = connect(server.kubeconfig, programs);
    const bodies = Array.from({ length: 60 }, (_, index) => `é\0${index}`.repeat(index < 2 ? 60_000 : 1));
    const answers = await Promise.all(
      bodies.map((body) => connection.send({ method: 'PUT', path: '/', body })),
    );
    expect(answers.filter((answer, index) => answer !== bodies[index])).toHaveLength(0);
    expect([server.connections(), await connection.userName()]).toEqual([1, 'system:node:client']);
    expect(Math.abs(connection.nowS - Date.now() / 1000)).toBeLessThan(30);
    await connection.close();
    await vi.waitFor(() => expect([connection.channels.open, server.sockets.size]).toEqual([0, 0]));
  });

  it('outlasts a restart and new certificates, and says when the API is away', async () => {
    const server = await apiServer(() => 'ok');
    const connection = connect(server.kubeconfig, programs);
    for (const event of [server.cut, server.rotate, server.stop]) {
      expect(await connection.send(get('/'))).toBe('"ok"');
      event();
    }
    await expect(connection.send(get('/'))).rejects.toThrow(/API at 127\.0\.0\.1:\d+ .*refused/);
    await vi.waitFor(() => expect(connection.channels.open).toBe(0));
  });
});

it('half an answer is no answer', async () => {
  const server = await apiServer((_asked, response) => void response.write('{"items":[', () => server.cut()));
  await expect(connect(server.kubeconfig).send(get('/'))).rejects.toThrow(/API/);
  expect(server.asked).toHaveLength(2);
});

it('an answer that ends with its headers is an answer, and its write is not sent again', async () => {
  const server = await apiServer(
    (_asked, { stream }) => void stream.respond({ ':status': 409 }, { endStream: true }),
  );
  const failure = await sendWrite(connect(server.kubeconfig), create('/', {}));
  expect([failure?.status, server.asked.length]).toEqual([409, 1]);
});

it('a stream that is reset is no answer', async () => {
  const server = await apiServer((_asked, response) => void response.stream.close());
  await expect(connect(server.kubeconfig).send(get('/'))).rejects.toThrow('the answer is incomplete');
});

it('a request that gets no answer ends at its deadline, and the connection stays', async () => {
  const server = await apiServer(({ url }) => (url.pathname === '/hangs' ? undefined : 'ok'));
  const connection = connect(server.kubeconfig);
  await expect(connection.send(get('/hangs', 100))).rejects.toThrow('the API has not answered within');
  expect([await connection.send(get('/')), server.connections()]).toEqual(['"ok"', 1]);
});

it.each([
  ['in its deadline is granted', '1', 2],
  ['beyond it is a refusal', '600', 1],
])('a pause that the API asks for %s', async (_what, seconds, requests) => {
  const server = await apiServer((_asked, response) => {
    if (server.asked.length === 1) response.writeHead(429, { 'retry-after': seconds }).end('later');
    return 'ok';
  });
  const answer = await connect(server.kubeconfig)
    .send(get('/'))
    .catch(({ status }) => status);
  expect([answer, server.asked.length]).toEqual([requests === 2 ? '"ok"' : 429, requests]);
});

describe("the server's certificate", () => {
  it("may have ended by the control node's clock", async () => {
    const server = await apiServer(() => 'ok', -1);
    expect(await connect(server.kubeconfig).send(get('/'))).toBe('"ok"');
  });

  it.each([1, -1])("must be of the node's authority (valid for %i days)", async (days) => {
    const server = await apiServer(() => 'ok', days);
    server.rotate(false);
    await expect(connect(server.kubeconfig).send(get('/'))).rejects.toThrow('its certificate is refused');
    expect(server.asked).toEqual([]);
  });
});

it('says what the node lacks, and quotes nothing of a broken kubeconfig', async () => {
  const { kubeconfig } = await apiServer(() => 'ok');
  await expect(connect(`${kubeconfig}.none`).send(get('/'))).rejects.toThrow('k3s has not started yet');
  writeFileSync(kubeconfig, 'users: [client-key-data: hunter2');
  await expect(connect(kubeconfig).send(get('/'))).rejects.toMatchObject({
    message: `${kubeconfig} is no kubeconfig with a server and a client certificate`,
  });
});

it('a secret is sent, and masked in the refusal that quotes it', async () => {
  const server = await apiServer(({ body }, response) => {
    const status = {
      reason: 'Invalid',
      message: `no: ${body}`,
      details: { causes: [{ reason: 'TooLong' }] },
    };
    response.writeHead(422).end(JSON.stringify(status));
  });
  const failure = await sendWrite(
    connect(server.kubeconfig),
    create('/s', { key: new Secret('hunter2hunter2') }),
  );
  expect(server.asked[0]?.body).toContain('hunter2hunter2');
  expect(failure).toMatchObject({ status: 422, reasons: ['Invalid', 'TooLong'] });
  expect(failure?.message).toMatch(/^no: (?!.*hunter2)/);
});
