import type { Http2ServerResponse } from 'node:http2';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ApiConnection } from '../../src/kubernetes/api-connection.ts';
import { type ApiObject, apiPath } from '../../src/kubernetes/api-object.ts';
import { ApiReader } from '../../src/kubernetes/api-reader.ts';
import { deletion } from '../../src/kubernetes/api-write.ts';
import { LocalConnection } from '../../src/ssh/local-connection.ts';
import { apiServer } from './api-server.ts';

type Thing = ApiObject<string>;

const thing = (name: string, spec = name) => ({ metadata: { name }, spec, status: Math.random() });
const things = {
  path: apiPath('v1', 'things'),
  pick: ({ spec }: Thing) => (spec === 'hidden' ? undefined : spec),
};

/** An API with pages of two. */
async function cluster(names: readonly string[]) {
  const state = { objects: names.map((name) => thing(name)), status: 200 };
  const watches: Http2ServerResponse[] = [];
  const server = await apiServer(({ url: { searchParams: query } }, response) => {
    if (state.status !== 200) return void response.writeHead(state.status).end('no leader');
    if (query.has('watch')) return void watches.push(response.writeHead(200));
    const from = Number(query.get('continue'));
    const next = from + 2 < state.objects.length ? String(from + 2) : undefined;
    return { metadata: { resourceVersion: '7', continue: next }, items: state.objects.slice(from, from + 2) };
  });
  const host = new LocalConnection('node');
  const reader = new ApiReader(
    new ApiConnection((script, options) => host.run(script, options), server.kubeconfig),
  );
  onTestFinished(() => reader.close());
  const onChange = vi.fn();
  return {
    state,
    server,
    reader,
    onChange,
    inWait: reader.for({ sinceMs: performance.now(), onChange }),
    lists: () => server.asked.filter(({ url }) => url.search === '?limit=500').length,
    watch: () => vi.waitUntil(() => watches.shift(), { timeout: 10_000 }),
  };
}

const event = (type: string, object: object) => `${JSON.stringify({ type, object })}\n`;
const soon = { timeout: 10_000 };

it('a list comes in pages, and outside of a wait nothing is watched', async () => {
  const { reader, server } = await cluster(['a', 'b', 'hidden', 'c', 'd']);
  expect(await reader.for().list(things)).toEqual(['a', 'b', 'c', 'd']);
  expect(server.asked.map(({ url }) => url.search)).toEqual([
    '?limit=500',
    '?limit=500&continue=2',
    '?limit=500&continue=4',
  ]);
});

it('a wait lists once, follows the events, and is woken only by a field that it uses', async () => {
  const { inWait, watch, onChange, lists, server } = await cluster(['b', 'c', 'd']);
  await inWait.list(things);
  const stream = await watch();
  expect(server.asked.at(-1)?.url.search).toBe('?watch=1&resourceVersion=7');
  const added = event('ADDED', thing('a', 'ä'));
  stream.write(event('MODIFIED', thing('b')) + added.slice(0, 20));
  expect(await inWait.list(things)).toEqual(['b', 'c', 'd']);
  expect(server.asked.at(-1)?.url.pathname).toBe('/api/v1/namespaces/default/services/kubernetes');
  expect(onChange).not.toHaveBeenCalled();
  stream.write(added.slice(20) + event('DELETED', thing('c')) + event('MODIFIED', thing('d', 'hidden')));
  await vi.waitFor(async () => expect(await inWait.list(things)).toEqual(['ä', 'b']), soon);
  expect(onChange).toHaveBeenCalled();
  expect(lists()).toBe(1);
});

it.each<[string, (stream: Http2ServerResponse, cut: () => void) => unknown]>([
  ['ends', (stream) => stream.end()],
  ['is too old', (stream) => stream.write(event('ERROR', { code: 410 }))],
  ['loses its connection', (_stream, cut) => cut()],
])('a watch that %s begins again', async (_what, end) => {
  const { inWait, watch, state, server, lists } = await cluster(['a']);
  await inWait.list(things);
  const stream = await watch();
  state.objects = [thing('b')];
  end(stream, server.cut);
  await vi.waitFor(async () => expect(await inWait.list(things)).toEqual(['b']), soon);
  (await watch()).write(event('ADDED', thing('c')));
  await vi.waitFor(async () => expect(await inWait.list(things)).toEqual(['b', 'c']), soon);
  expect(lists()).toBe(2);
});

it('a silent watch does not hide that the API has stopped working', async () => {
  const { inWait, watch, state } = await cluster(['a']);
  await inWait.list(things);
  await watch();
  state.status = 500;
  await expect(inWait.list(things)).rejects.toThrow('no leader');
});

it.each([
  ['lists again', things, ['b']],
  ['keeps the watch of a large collection', { ...things, staysWatched: true as const }, ['a']],
])('a wait after an action %s', async (_what, collection, expected) => {
  const { inWait, reader, state } = await cluster(['a']);
  await inWait.list(collection);
  state.objects = [thing('b')];
  expect(await reader.for({ sinceMs: performance.now(), onChange: () => {} }).list(collection)).toEqual(
    expected,
  );
});

it('many waits leave streams for other requests', async () => {
  const { inWait, server } = await cluster(['a']);
  const collections = Array.from({ length: 120 }, (_, index) => ({ ...things, path: `/things/${index}` }));
  const readAll = () => Promise.all(collections.map((collection) => inWait.list(collection)));
  await readAll();
  expect(await readAll()).toEqual(collections.map(() => ['a']));
  expect(server.asked.filter(({ url }) => url.searchParams.has('watch'))).toHaveLength(32);
});

it('only a resource that may be missing is ever taken as missing', async () => {
  const { reader, state } = await cluster([]);
  const api = reader.for();
  state.status = 404;
  expect([await api.listIfServed(things), await api.get('/one')]).toEqual([undefined, undefined]);
  await expect(api.list(things)).rejects.toMatchObject({ status: 404 });
  state.status = 403;
  await expect(api.listIfServed(things)).rejects.toMatchObject({ status: 403 });
});

it('asks for nothing but metadata where that suffices, and a dry run deletes nothing', async () => {
  const { reader, server } = await cluster([]);
  await reader.for().list({ ...things, onlyMetadata: true });
  await reader.for().dryRun(deletion('/one'));
  expect(server.asked[0]?.headers.accept).toBe(
    'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1',
  );
  expect(JSON.parse(server.asked[1]?.body ?? '')).toMatchObject({ dryRun: ['All'] });
});

it('a name is one part of a path, and is never empty', () => {
  expect(apiPath('apps/v1', 'things', { namespace: 'n', name: 'a/../b?c' })).toBe(
    '/apis/apps/v1/namespaces/n/things/a%2F..%2Fb%3Fc',
  );
  expect(() => apiPath('v1', 'secrets', { namespace: 'n', name: '' })).toThrow('an empty name');
});
