import { describe, expect, test } from 'vitest';
import { isMap, parseDocument, type YAMLMap } from 'yaml';
import type { FleetError } from '../../../src/core/errors.ts';
import { validateFleet } from '../../../src/k3s/inventory/validate.ts';
import { loadYaml } from '../../ansible/inventory/files-in-memory.ts';

/** Does what the advice of a fault says, as a person with an editor would. `undefined` if it says nothing that can be done so. */
function followed(text: string, { message, fix = '' }: FleetError): string | undefined {
  const root = parseDocument(text);
  const top = root.contents as YAMLMap;
  const group = (name: string): YAMLMap => {
    const found = name === 'all' ? (top.get('all') ?? root.createNode({})) : mapsNamed(top, name)[0];
    if (!isMap(found)) throw new Error(`advice names the group ${name}, which is not there`);
    if (name === 'all') top.set('all', found);
    return found;
  };
  const setIn = (name: string, key: string, value: string): void => {
    const into = group(name);
    const vars = into.get('vars');
    if (isMap(vars)) vars.set(key, value);
    else into.set('vars', root.createNode({ [key]: value }));
  };
  const [, subject = ''] = /"([^"]+)"/.exec(message) ?? [];
  const rules: readonly [RegExp, (found: readonly string[]) => void][] = [
    [/Rename it to "(\w+)"/, ([meant = '']) => renameKey(top, subject, meant)],
    [/write (\w+): "(.+)" beside it/, ([key = '', value = '']) => setIn('k3s_cluster', key, value)],
    [/^Remove it if nothing else/, () => renameKey(top, subject, undefined)],
    [
      /^Set it in the vars of "(\w+)", e\.g\. "(\w+): (\S+)"/,
      ([name = '', key = '', value = '']) => setIn(name, key, value),
    ],
    [
      /Or set "server_group: (\w+)"(?: and "agent_group: (\w+)")? in the vars of "(\w+)"/,
      ([server = '', agent, name = '']) => {
        setIn(name, 'server_group', server);
        if (agent !== undefined) setIn(name, 'agent_group', agent);
      },
    ],
    [/^Set "(\w+): ([^"]+)"\./, ([key = '', value = '']) => setIn('k3s_cluster', key, value)],
    [
      /^Write "--([\w-]+)=([^"]+)" in (\w+)/,
      ([flag = '', value = '', name = '']) => {
        for (const vars of mapsWith(top, name))
          vars.set(
            name,
            String(vars.get(name)).replace(new RegExp(`(--${flag}[ =])(?:'[^']*'|\\S+)`), `$1${value}`),
          );
      },
    ],
    [
      /^Write "([\w-]+): ([^"]+)" in (\w+)/,
      ([key = '', value = '', name = '']) => {
        for (const vars of mapsWith(top, name)) (vars.get(name) as YAMLMap).set(key, value);
      },
    ],
    [
      /^Put "children:" between "(\w+):" and "(\w+):"/,
      ([name = '', child = '']) => {
        const above = group(name);
        const inside = above.get(child, true);
        above.delete(child);
        if (!above.has('children')) above.set('children', root.createNode({}));
        (above.get('children') as YAMLMap).set(child, inside);
      },
    ],
    [
      /^Remove it: \w+ takes precedence/,
      () => renameKey(top, /: (\w+) has no effect/.exec(message)?.[1] ?? '', undefined),
    ],
    [
      /move one to "(\w+)"/,
      ([name = '']) => {
        const servers = mapsNamed(top, 'server')[0]?.get('hosts') as YAMLMap;
        const last = servers.items.at(-1);
        if (last === undefined) return;
        servers.delete(last.key);
        const agents = group(name);
        if (!agents.has('hosts')) agents.set('hosts', root.createNode({}));
        (agents.get('hosts') as YAMLMap).add(last);
      },
    ],
  ];
  for (const [form, apply] of rules) {
    const found = form.exec(fix);
    if (found === null) continue;
    apply(found.slice(1));
    return root.toString();
  }
  return undefined;
}

function mapsWithin(map: YAMLMap): readonly YAMLMap[] {
  return [map, ...map.items.flatMap(({ value }) => (isMap(value) ? mapsWithin(value) : []))];
}
function mapsNamed(top: YAMLMap, name: string): readonly YAMLMap[] {
  return mapsWithin(top).flatMap((map) => {
    const value = map.get(name);
    return isMap(value) ? [value] : [];
  });
}
function mapsWith(top: YAMLMap, name: string): readonly YAMLMap[] {
  return mapsWithin(top).filter((map) => map.has(name));
}
function renameKey(top: YAMLMap, from: string, to: string | undefined): void {
  for (const map of mapsWith(top, from)) {
    if (to !== undefined) map.set(to, map.get(from, true));
    map.delete(from);
  }
}

async function problemsOf(text: string): Promise<Record<'errors' | 'warnings', readonly FleetError[]>> {
  return validateFleet(await loadYaml(text));
}

const codesOf = (problems: readonly FleetError[]) => problems.map(({ code }) => code);

const hosts = 'server: {hosts: {s1: }}, agent: {hosts: {a1: , a2: }}';
const cluster = (vars: string, inside = hosts) =>
  `k3s_cluster: {children: {${inside}}, vars: {k3s_version: v1.35.6+k3s1${vars}}}\n`;

describe('whoever follows the advice of validate gets an inventory that works', () => {
  test.each<[string, string, readonly string[]]>([
    ['a misspelt variable', cluster(', api_endpiont: 10.0.0.1'), ['VARIABLE_TYPO']],
    ['one beside the right name', cluster(', api_port: 6443, api_prot: 6444'), ['VARIABLE_TYPO']],
    ['the name of another tool', cluster(', k3s_token: q7Vd2mXw9LbT4hRz'), ['VARIABLE_TYPO']],
    ['two of them', cluster(', api_prt: 6444, ansible_usr: pi'), ['VARIABLE_TYPO', 'VARIABLE_TYPO']],
    [
      'no version, and a group of the same hosts for another purpose',
      `k3s_cluster: {hosts: {s1: , a1: }}\nserver: {hosts: {s1: }}\nagent: {hosts: {a1: , a2: }}\nbackup: {hosts: {s1: , a1: , a2: }}\n`,
      ['K3S_VERSION_MISSING'],
    ],
    ['no version, and no group of the cluster', 'server: {hosts: {s1: }}\n', ['K3S_VERSION_MISSING']],
    [
      'no version for agents',
      'server: {hosts: {s1: }, vars: {k3s_version: stable}}\nagent: {hosts: {a1: }}\n',
      ['K3S_VERSION_MISSING'],
    ],
    [
      'other names of groups',
      cluster('', 'k3s_server: {hosts: {s1: }}, k3s_agent: {hosts: {a1: }}'),
      ['CLUSTER_NONE'],
    ],
    [
      'names of Kubespray',
      'kube_control_plane: {hosts: {s1: }}\nkube_node: {hosts: {a1: }}\nall: {vars: {k3s_version: stable}}\n',
      ['CLUSTER_NONE'],
    ],
    [
      'a group whose name is almost a keyword, without "children:"',
      'k3s_cluster: {vars: {k3s_version: stable}, children: {server: {hosts: {s1: }}}, mars: {hosts: {s1: }}}\n',
      ['INVENTORY_LEVEL'],
    ],
    [
      'a version for the install script',
      cluster(', extra_install_envs: {INSTALL_K3S_VERSION: v1.35.6+k3s1}'),
      ['K3S_SETTING'],
    ],
    ['two servers', cluster('', 'server: {hosts: {s1: , s2: }}, agent: {hosts: {a1: }}'), ['SERVERS_EVEN']],
    [
      'pods without a network',
      cluster(', cluster_cidr: 10.42.0.0, service_cidr: 10.43.0.0/160'),
      ['K3S_NETWORK', 'K3S_NETWORK'],
    ],
    ['pods with a small network', cluster(', cluster_cidr: 10.42.0.0/24'), ['K3S_NETWORK']],
    [
      'services inside of it',
      cluster(', cluster_cidr: 10.42.0.0/16, service_cidr: 10.42.128.0/17'),
      ['K3S_NETWORK'],
    ],
    ['nodes in the network of pods', cluster(', node_ip: 10.42.0.9'), ['K3S_NETWORK']],
    [
      'two faults in flags',
      cluster(', extra_server_args: --cluster-cidr 10.0.0.0/30 --service-cidr 10.0.0.0/31'),
      ['K3S_NETWORK', 'K3S_NETWORK'],
    ],
    [
      'and in the config',
      cluster(', server_config_yaml: {cluster-cidr: "10.42.0.0/16, fd00:42::/56", cluster-dns: 1.1.1.1}'),
      ['K3S_NETWORK'],
    ],
  ])('%s', async (_what, text, expected) => {
    const first = await problemsOf(text);
    expect(codesOf([...first.errors, ...first.warnings])).toEqual(expected);
    const observed = new Set([text]);
    for (let now = text, left = first; left.errors.length + left.warnings.length > 0; ) {
      const problem = [...left.errors, ...left.warnings][0];
      const next = problem && followed(now, problem);
      if (next === undefined) expect.unreachable(`cannot be followed: ${problem?.message}. ${problem?.fix}`);
      expect(observed, `the advice goes in circles: ${problem?.fix}`).not.toContain(next);
      observed.add(next);
      const after = await problemsOf(next);
      const were = codesOf(left.errors);
      expect(codesOf(after.errors).filter((code) => !were.includes(code))).toEqual([]);
      [now, left] = [next, after];
    }
  });
});
