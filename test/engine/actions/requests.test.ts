import { describe, expect, it } from 'vitest';
import { argumentsOf } from '../../../src/ansible/steps/arguments.ts';
import { type Request, waitUntil } from '../../../src/engine/action.ts';
import { type ApiFact, ask } from '../../../src/engine/fact.ts';
import { type AnyPlan, change, defineStep, unchanged } from '../../../src/engine/step.ts';
import type { ApiObject } from '../../../src/kubernetes/api-object.ts';
import { type ApiWrites, create, deletion, mergePatch, replace } from '../../../src/kubernetes/api-write.ts';
import { type Answering, apiServer } from '../../kubernetes/api-server.ts';
import { applied, here, isIsolated, only, planned, play } from '../run-here.ts';

type Thing = ApiObject<string>;

const pick = (thing: Thing) => thing;
const refusing: Answering = ({ url }, response) => {
  const status = Number(url.pathname.slice(1)) || 200;
  response.writeHead(status).end(JSON.stringify({ message: `it says ${status}`, metadata: {}, items: [] }));
};

/** A playbook with one step, which reads one thing from the API. */
async function cluster(
  answer: Answering,
  plan: (
    thing: Thing | undefined,
    request: (writes: ApiWrites) => Request,
    fact: ApiFact<Thing | undefined>,
  ) => AnyPlan,
) {
  const server = await apiServer(answer);
  const { kubeconfig } = server;
  const fact: ApiFact<Thing | undefined> = {
    key: 'thing',
    kubeconfig,
    volatile: true,
    read: async (api) => (await api.list({ path: '/things', pick }))[0],
    unavailable: () => undefined,
  };
  const step = defineStep({
    name: 'acts',
    summary: 'Acts on a thing.',
    args: argumentsOf([], {}),
    examples: ['- acts:'],
    look: () => ({ thing: ask(fact) }),
    plan: ({ thing }) =>
      plan(thing, (writes) => ({ kind: 'request', what: 'change it', kubeconfig, writes }), fact),
  });
  const where = await here();
  return {
    server,
    written: () =>
      server.asked.flatMap(({ method, url }) => (method === 'GET' ? [] : `${method} ${url.pathname}`)),
    apply: () => applied(where, play('- acts:'), { steps: [step] }),
    plan: () => planned(where, play('- acts:'), { steps: [step] }),
  };
}

describe.runIf(isIsolated)('a request', () => {
  it('is only shown by a plan, and after a conflict it is decided again; the run needs two connections', async () => {
    const thing = { metadata: { name: 'a', resourceVersion: '1' }, spec: 'old' };
    const { apply, plan, written, server } = await cluster(
      ({ method, body }, response) => {
        if (method === 'GET') return { metadata: {}, items: [thing] };
        thing.metadata.resourceVersion = '2';
        if (JSON.parse(body).metadata.resourceVersion !== '2') return void response.writeHead(409).end();
        return Object.assign(thing, { spec: 'new' });
      },
      (seen, request) =>
        seen?.spec === 'new'
          ? unchanged('it is new')
          : change('it is old', [
              request([mergePatch('/things/a', { metadata: seen?.metadata, spec: 'new' })]),
            ]),
    );
    expect([(await plan()).result.status, written(), server.connections()]).toEqual(['would-change', [], 1]);
    expect((await apply()).result.status).toBe('changed');
    expect([written().length, thing.spec, server.connections()]).toEqual([2, 'new', 3]);
  });

  it('bears the refusals that it names, and sends nothing after any other', async () => {
    const upsert = { ...create('/409', {}), tolerates: [409], orElse: replace('/instead', {}) };
    const writes = [
      upsert,
      deletion('/404'),
      [mergePatch('/403', {}), create('/beside', {})],
      create('/after', {}),
    ];
    const { apply, written } = await cluster(refusing, (_thing, request) =>
      change('always', [request(writes)]),
    );
    const { events } = await apply();
    expect(written().sort()).toEqual([
      'DELETE /404',
      'PATCH /403',
      'POST /409',
      'POST /beside',
      'PUT /instead',
    ]);
    expect(only(events, 'host-failed')[0]?.error).toMatchObject({
      code: 'REQUEST_FAILED',
      message: 'change it failed:\nit says 403',
    });
  });

  it("that deletes an application's data is refused without the cluster's name", async () => {
    const { apply, written } = await cluster(refusing, (_thing, request) =>
      change('always', [{ ...request([deletion('/claim')]), deletesData: ['the claim shop/db'] }]),
    );
    expect([(await apply()).result.status, written()]).toEqual(['failed', []]);
  });

  it('a wait ends at the event, long before its next poll', async () => {
    const { apply } = await cluster(
      ({ url }, response) => {
        if (!url.searchParams.has('watch')) return { metadata: {}, items: [] };
        response.write(`${JSON.stringify({ type: 'ADDED', object: { metadata: { name: 'a' } } })}\n`);
        return undefined;
      },
      (_thing, _request, fact) => {
        const holds = (thing: Thing | undefined) => thing !== undefined || 'it is missing';
        const wait = waitUntil({ what: 'a thing', fact, holds, everyMs: 600_000, deadlineMs: 900_000 });
        return change('always', [wait], { imperative: true });
      },
    );
    expect((await apply()).result.status).toBe('changed');
  });
});
