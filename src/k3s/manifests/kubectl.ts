import type { Static } from '@sinclair/typebox';
import { anything, argumentsOf, choice, flag, ignored, list, text } from '../../ansible/steps/arguments.ts';
import { maskSecretArguments, withSecretArgumentsMasked } from '../../core/secrets/given-secrets.ts';
import { jsonOf, reveal, Secret, secretsIn } from '../../core/secrets/secret.ts';
import { scaled } from '../../core/timeout-factor.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { askOn } from '../../engine/fact.ts';
import {
  change,
  defineStep,
  type HostView,
  type Plan,
  type Refuse,
  refuse,
  unchanged,
} from '../../engine/step.ts';
import { asData } from '../../engine/tasks/as-data.ts';
import { clusterContaining, clustersOf } from '../inventory/cluster.ts';
import {
  type FoundObjects,
  kubectlOnObjects,
  type ObjectsDiff,
  type ObjectsQuery,
  objectsDiff,
  objectsFound,
  objectsNow,
} from './facts/kubernetes.ts';
import { objectsSubject } from './kept-data.ts';
import { compareLocally, diffOf } from './objects-diff.ts';
import { defaultWaitSeconds, type KnownObjects, notReadyYet, objectsWait, waiting } from './objects-wait.ts';

const args = argumentsOf(
  [],
  {
    definition: anything('The objects: YAML text, a map, or a list of maps.', {
      aliases: ['resource_definition', 'inline'],
    }),
    src: text(
      "A file or directory on the server instead, or a URL. For a file of the control node use definition: \"{{ lookup('file', 'app.yaml') }}\".",
    ),
    template: list('Jinja templates on the control node instead, looked up as by the step `template`.'),
    kind: text('With name, instead of a definition: a Namespace to create, or any object to remove.'),
    name: text('The name of that object.'),
    api_version: text('Its apiVersion. Default v1.', { aliases: ['api', 'version'] }),
    namespace: text('The namespace of objects that do not name one.'),
    state: choice(
      ['present', 'absent', 'patched'],
      'Whether the objects exist. Default present (kubectl apply).',
    ),
    ...waiting,
    apply: ignored(anything('Ignored: objects are always applied.')),
    force: flag('Replaces objects that cannot be changed in place.'),
  },
  {
    names: [
      'server_side_apply',
      'generate_name',
      'delete_options',
      'label_selectors',
      'merge_type',
      'validate',
      'append_hash',
      'continue_on_error',
    ],
    text: 'Not supported: `server_side_apply`, `generate_name`, `delete_options`, `label_selectors`, `merge_type`, `validate`, `append_hash`, `continue_on_error`; use `command: k3s kubectl …`.',
  },
);

interface Observed {
  readonly diff: ObjectsDiff;
  readonly now: FoundObjects;
}

/** `kubernetes.core.k8s`, with the kubectl of k3s. */
export const kubectlStep = defineStep<typeof args, Observed>({
  name: 'kubectl',
  module: { args: { templateFiles: 'template' } },
  aliases: ['k8s'],
  summary: 'The objects exist in the cluster as defined, or do not exist. kubectl runs on a server.',
  args,
  examples: [
    `- kubectl:
    definition:
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: greeting, namespace: default}
      data: {hello: world}`,
    `- kubectl:
    definition: "{{ lookup('file', 'app.yaml') }}"
    namespace: web
    wait: true`,
    `- k8s: {kind: Namespace, name: web, state: present}`,
  ],
  look(args, host) {
    const query = queryOf(args, host);
    const server = serverFor(args, host);
    return { diff: askOn(server, objectsDiff(query)), now: askOn(server, objectsNow(query)) };
  },
  plan(observed, args, host): Plan<Observed> {
    const given = [args.definition ?? args.template, args.src, args.kind].filter(
      (one) => one !== undefined,
    ).length;
    if (given !== 1)
      return refuse('exactly one of definition, src and kind must be given', 'Remove the others.');
    if (args.kind !== undefined && args.name === undefined)
      return refuse('name is missing', `Add the name of the ${args.kind}.`);
    const { now } = observed;
    if ('unavailable' in now) return apiUnavailable(now.unavailable, host);
    const server = serverFor(args, host);
    const query = queryOf(args, host);
    return args.state === 'absent'
      ? planAbsent(now, query, server, args)
      : planPresent(observed, now, query, server, args, host);
  },
});

type KubectlArgs = Static<typeof args>;

function planAbsent(
  now: KnownObjects,
  query: ObjectsQuery,
  server: string,
  args: KubectlArgs,
): Plan<Observed> {
  if (now.objects.length === 0) return unchanged('none of the objects exists', { result: {} });
  const seconds = args.wait_timeout ?? defaultWaitSeconds;
  const objects = now.objects.map(({ kind = '', metadata: { namespace = '', name = '' } = {} }) => ({
    kind,
    namespace,
    name,
  }));
  return change(
    `${namesOf(now)} present`,
    [
      {
        kind: 'run',
        what: `delete ${namesOf(now, false)}`,
        subject: objectsSubject('kubectl-delete', objects),
        script: kubectlOnObjects(
          ['delete', '--ignore-not-found', `--timeout=${scaled(seconds)}s`, `--wait=${args.wait !== false}`],
          query,
        ),
        host: server,
        deadlineMs: (seconds + 30) * 1000,
      },
    ],
    { touches: ['kubernetes:*'] },
  );
}

function planPresent(
  observed: Observed,
  now: KnownObjects,
  query: ObjectsQuery,
  server: string,
  args: KubectlArgs,
  host: HostView,
): Plan<Observed> {
  const diff = compareLocally(observed.diff, now, query);
  // The engine masks the secrets in arguments, but does not see those in templates.
  const secrets = secretsIn(renderedTemplates(args, host));
  const masked = (text: string): string => maskSecretArguments(text, secrets, 'outside');
  if (diff.kind === 'error')
    return refuse(`the server rejects the objects: ${masked(diff.message)}`, statusHint(host));
  const result = withSecretArgumentsMasked(
    { result: now.objects.length === 1 ? now.objects[0] : { results: now.objects } },
    secrets,
  );
  const notReady = notReadyYet(now, args);
  if (diff.kind === 'same' && notReady === undefined) return unchanged('the objects are as defined', result);
  const actions: Action[] = [];
  if (diff.kind === 'different') {
    actions.push({
      kind: 'run',
      what: 'kubectl apply',
      subject: dangerSubject('kubectl-apply'),
      script: kubectlOnObjects(['apply', ...(args.force === true ? ['--force'] : [])], query),
      host: server,
    });
  }
  if (args.wait === true)
    actions.push(objectsWait('the objects to be ready', objectsNow(query), server, args));
  const [first, ...rest] = actions;
  if (first === undefined) return unchanged('the objects are as defined', result);
  if (diff.kind === 'same') {
    return change(notReady ?? 'they are not ready', [first, ...rest], {
      touches: ['kubernetes:*'],
      changesNothing: true,
      result: () => result,
    });
  }
  return change(
    now.objects.length === 0 ? 'the objects do not exist' : 'the objects differ',
    [first, ...rest],
    {
      ...diffOf(secrets.every(({ isPartial }) => isPartial) ? masked(diff.diff) : ''),
      touches: ['kubernetes:*'],
      result: () => result,
    },
  );
}

const infoArgs = argumentsOf(['kind'], {
  kind: text('The kind to look for: Deployment, pods, helmcharts.helm.cattle.io.'),
  name: text('The name of one object.'),
  namespace: text('The namespace. Default: all namespaces, or with a name, default.'),
  api_version: text('Its apiVersion, if several kinds have the same name.', { aliases: ['api', 'version'] }),
  label_selectors: list('Only objects with these labels: app=web.'),
  field_selectors: list('Only objects with these fields: status.phase=Running.'),
  ...waiting,
});

interface ObservedInfo {
  readonly found: FoundObjects;
}

/** `kubernetes.core.k8s_info`. */
export const k8sInfoStep = defineStep<typeof infoArgs, ObservedInfo>({
  name: 'k8s_info',
  aliases: ['kubectl_get', 'k8s_facts'],
  summary: 'Finds objects of the cluster, or waits for them. Changes nothing.',
  args: infoArgs,
  examples: [
    `- k8s_info: {kind: Pod, namespace: kube-system, label_selectors: [k8s-app=kube-dns]}
  register: dns
- debug: msg="{{ dns.resources | map(attribute='status.phase') | list }}"`,
    `- k8s_info: {kind: Deployment, name: traefik, namespace: kube-system, wait: true, wait_timeout: 300}`,
  ],
  readsOnly: true,
  look: (args, host) => ({ found: askOn(serverFor(args, host), objectsFound(kubectlArguments(args))) }),
  plan({ found }, args, host): Plan<ObservedInfo> {
    if ('unavailable' in found) return apiUnavailable(found.unavailable, host);
    const result = { resources: found.objects, api_found: true };
    const missing =
      found.objects.length === 0 ? `there is no ${args.kind} ${args.name ?? ''}`.trim() : undefined;
    const notReady = args.wait === true ? (missing ?? notReadyYet(found, args)) : undefined;
    if (notReady === undefined) return unchanged(`${found.objects.length} found`, result);
    return change(
      notReady,
      [
        objectsWait(
          `${args.kind} ${args.name ?? ''}`.trim(),
          objectsFound(kubectlArguments(args)),
          serverFor(args, host),
          args,
          missing ?? 'none exists',
        ),
      ],
      { changesNothing: true, touches: ['kubernetes:*'], result: () => result },
    );
  },
});

function kubectlArguments(args: Static<typeof infoArgs>): readonly string[] {
  const [group, version] = (args.api_version ?? 'v1').split('/');
  // `Deployment.v1.apps` is the kind with version and group, as kubectl reads it. The core group has no name.
  const kind = version === undefined ? args.kind : `${args.kind}.${version}.${group}`;
  const where =
    args.namespace !== undefined
      ? ['-n', args.namespace]
      : args.name === undefined
        ? ['--all-namespaces']
        : [];
  return [
    kind,
    ...(args.name === undefined ? [] : [args.name]),
    ...where,
    ...(args.label_selectors === undefined ? [] : ['-l', args.label_selectors.join(',')]),
    ...(args.field_selectors === undefined ? [] : ['--field-selector', args.field_selectors.join(',')]),
  ];
}

/** The server whose kubectl is used for the cluster of a host. */
function serverFor(args: { readonly server?: string }, host: HostView): string {
  if (args.server !== undefined) return args.server;
  const clusters = clustersOf(host.fleet);
  const cluster =
    clusterContaining(host.fleet, host.name) ?? (clusters.length === 1 ? clusters[0] : undefined);
  const servers = cluster?.servers.map(({ name }) => name) ?? [];
  return servers.includes(host.name) ? host.name : (servers[0] ?? host.name);
}

function queryOf(args: KubectlArgs, host: HostView): ObjectsQuery {
  const { namespace } = args;
  if (args.template !== undefined)
    return { objects: { text: textOf(renderedTemplates(args, host).map(reveal)) }, namespace };
  if (args.src !== undefined) return { objects: { path: args.src }, namespace };
  if (args.definition !== undefined) return { objects: { text: textOf(args.definition) }, namespace };
  const object = {
    apiVersion: args.api_version ?? 'v1',
    kind: args.kind ?? '',
    metadata: { name: args.name ?? '', namespace },
  };
  return { objects: { text: JSON.stringify(object) }, namespace };
}

function renderedTemplates({ template = [] }: KubectlArgs, host: HostView): readonly (string | Secret)[] {
  const lookup = "{{ lookup('template', k8s_template, convert_data=false) | string }}";
  return template.map(
    (name) => host.vars.with({ k8s_template: asData(name) }).template(lookup) as string | Secret,
  );
}

/** JSON is YAML, so that several objects become several documents. */
function textOf(definition: unknown): string {
  if (definition instanceof Secret) return definition.reveal();
  if (typeof definition === 'string') return definition;
  const documents = [definition]
    .flat()
    .map((object) => (typeof object === 'string' ? object : reveal(jsonOf(object))));
  // kubectl reads text that begins with a brace as JSON only, which cannot contain a second document.
  return documents.length === 1 ? (documents[0] ?? '') : documents.map((one) => `---\n${one}\n`).join('');
}

function namesOf(found: KnownObjects, withVerb = true): string {
  const names = found.objects.map(({ kind, metadata }) => `${kind} ${metadata?.name}`);
  const verb = names.length === 1 ? ' is' : ' are';
  return `${names.slice(0, 3).join(', ')}${names.length > 3 ? ` and ${names.length - 3} more` : ''}${withVerb ? verb : ''}`;
}

function apiUnavailable(why: string, host: HostView): Refuse {
  return refuse(
    `cannot query the cluster: ${why}`,
    // Only root can read the kubeconfig of k3s.
    why.includes('permission denied') ? 'Add become: true to the step or the play.' : statusHint(host),
  );
}

function statusHint(host: HostView): string {
  return `Check the objects, and that k3s runs on a server: \`fleet status\` (task for ${host.name}).`;
}
