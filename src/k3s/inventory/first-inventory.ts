import { isIP } from 'node:net';
import { usageError } from '../../core/errors.ts';
import { exampleMinor, exampleVersion } from '../rules/example-version.ts';
import { sshDestinationInvalid } from './error-codes.ts';

/** An SSH destination as the user wrote it. */
export interface Machine {
  readonly user: string | undefined;
  readonly host: string;
  readonly port: number | undefined;
}

export interface FirstInventory {
  readonly servers: readonly Machine[];
  readonly agents: readonly Machine[];
  readonly version: string;
  readonly token:
    | { readonly from: 'text'; readonly text: string }
    | { readonly from: 'environment' | 'server' };
  /** Without it, the cluster is named after the inventory file. */
  readonly context: string | undefined;
}

/** `debian@10.0.0.1:2222`, `[fd00::1]:22`, `fd00::1`, `node1.lan`. @throws FleetError (usage) */
export function parseMachine(text: string): Machine {
  const [, user, bracketed, plain, port] =
    /^(?:([^@\s]+)@)?(?:\[([^\]]+)\]|([^\s:@[\]]+|[0-9a-fA-F:]+(?:%\w+)?))(?::([0-9]+))?$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  const number = port === undefined ? undefined : Number(port);
  const isName = host !== undefined && /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/.test(host);
  if (
    host === undefined ||
    !(isName || isIP(host) !== 0) ||
    (number !== undefined && (number < 1 || number > 65_535))
  ) {
    throw usageError(sshDestinationInvalid({ value: text }));
  }
  return { user, host, port: number };
}

/**
 * The name of the schema for editors, written beside the inventory: a path into the installed package would not exist for other
 * users of the inventory. It is hidden because every other file in an inventory directory is read as an inventory.
 */
export const editorSchemaFile = '.inventory.schema.json';

/** The reason why this number of servers is rejected, if it is. */
export function serverCountProblem(servers: number): string | undefined {
  if (servers === 0) return 'a cluster needs at least one server';
  return servers % 2 === 0 ? `${servers} servers survive no more failures than ${servers - 1}` : undefined;
}

/** A new commented inventory in the k3s-ansible layout. */
export function firstInventory(desired: FirstInventory): string {
  // A user that is given once also applies to the machines without one.
  const sharedUser = [...desired.servers, ...desired.agents].find(({ user }) => user !== undefined)?.user;
  const hostLines = (role: string, machines: readonly Machine[]): string[] =>
    machines.flatMap((machine, index) => {
      const isAddress = isIP(machine.host) !== 0;
      const vars = [
        ...(isAddress ? [`ansible_host: ${scalar(machine.host)}`] : []),
        ...(machine.port === undefined ? [] : [`ansible_port: ${machine.port}`]),
        ...(machine.user === undefined || machine.user === sharedUser
          ? []
          : [`ansible_user: ${scalar(machine.user)}`]),
      ];
      const name = isAddress ? `${role}${index + 1}` : scalar(machine.host);
      return [`        ${name}:`, ...vars.map((line) => `          ${line}`)];
    });
  return `${[
    `# yaml-language-server: $schema=./${editorSchemaFile}`,
    '---',
    '# fleet plan shows what would change on these machines, fleet up does it. Run both as often as you like.',
    'k3s_cluster:',
    '  children:',
    '    # Servers hold the API and the datastore. One, three or five: more than half of them must be up.',
    '    server:',
    '      hosts:',
    ...hostLines('server', desired.servers),
    '    # Agents only run workloads.',
    '    agent:',
    ...(desired.agents.length === 0
      ? ['      hosts: {}']
      : ['      hosts:', ...hostLines('agent', desired.agents)]),
    '',
    '  vars:',
    ...(sharedUser === undefined
      ? ['    # Who logs in; sudo (or doas) makes it root.', '    # ansible_user: debian']
      : ['    # Who logs in; sudo (or doas) makes it root.', `    ansible_user: ${scalar(sharedUser)}`]),
    '',
    `    # A version (${exampleVersion}), a minor (${exampleMinor}: its newest) or a channel (stable, latest). Change it and run`,
    '    # fleet up again for a rolling upgrade. With a minor or a channel, any fleet up may upgrade.',
    `    k3s_version: ${scalar(desired.version)}`,
    '',
    ...tokenLines(desired.token),
    '',
    '    # Where the API is reached: by agents, by other servers and by your kubectl. A name or address of a load',
    '    # balancer, else the first server.',
    `    api_endpoint: "{{ hostvars[groups['server'][0]]['ansible_host'] | default(groups['server'][0]) }}"`,
    '',
    '    # The name of this cluster, also in ~/.kube/config. Default: shop for shop.yml, k3s-ansible for inventory.yml.',
    desired.context === undefined
      ? '    # cluster_context: home'
      : `    cluster_context: ${scalar(desired.context)}`,
    '',
    '    # Extra flags of k3s, and its config file.',
    '    # extra_server_args: --disable traefik',
    '    # extra_agent_args: --node-label=disk=ssd',
    '    # server_config_yaml: |',
    '    #   write-kubeconfig-mode: "0600"',
  ].join('\n')}\n`;
}

function tokenLines(token: FirstInventory['token']): string[] {
  const fromEnvironment = `"{{ lookup('env', 'FLEET_TOKEN') }}"`;
  switch (token.from) {
    case 'text':
      return [
        '    # The secret that nodes join with (fleet rotate token makes another). Keep this file private, or move the value to',
        `    # a vault (ansible-vault encrypt_string) or to the environment (${fromEnvironment}).`,
        `    token: ${scalar(token.text)}`,
      ];
    case 'environment':
      return [
        '    # The secret that nodes join with, from the environment. Set FLEET_TOKEN once and for all, for example',
        '    # to the output of: openssl rand -hex 32',
        `    token: ${fromEnvironment}`,
      ];
    case 'server':
      return [
        '    # The first server generates the secret that nodes join with, and fleet reads it from there. A restore on new',
        '    # machines needs it: fleet snapshot get downloads it with each snapshot.',
      ];
  }
}

/** A YAML scalar that reads back as the same text. JSON strings are YAML. */
function scalar(text: string): string {
  const isPlain = /^[A-Za-z][A-Za-z0-9._+-]*$/.test(text) || /^[0-9]+(\.[0-9]+){3}$/.test(text);
  return isPlain && !/^(true|false|yes|no|on|off|null|y|n)$/i.test(text) ? text : JSON.stringify(text);
}
