import {
  declareError,
  type ProblemTexts,
  runAgain,
  type TextContext,
  wordedFor,
} from '../../core/declare-error.ts';
import { quote } from '../../core/shell.ts';
import { nameList } from '../../core/wording.ts';
import { listed } from '../../core/words.ts';
import { refused, waitHopeless, waitTimedOut } from '../../engine/error-codes.ts';
import { exampleVersion } from '../rules/example-version.ts';
import { causeText } from '../rules/log-causes.ts';
import { configPath, defaultDataFolder } from '../rules/paths.ts';
import { keepData } from '../rules/recovery-advice.ts';
import { renameAdvice } from './rename-advice.ts';
import { failureHeading, failureText, type StartFailure, type StartStage } from './start-failure.ts';

/** The part of the k3s log that an error quotes. */
export interface LogExcerpt {
  /** Shows the whole log on the host. Absent if the host did not answer. */
  readonly command?: string;
  readonly messages: readonly string[];
}

function withLog(lines: readonly string[], { messages }: LogExcerpt): string {
  const quoted =
    messages.length === 0 ? [] : ['the last lines of the k3s log:', ...messages.map((line) => `| ${line}`)];
  return [...lines, ...quoted].join('\n');
}

function startAdvice(
  { log: { command }, failure }: { log: LogExcerpt; failure?: StartFailure },
  context: TextContext,
): string {
  if (failure?.cause?.isOfDisk)
    return `Make sure that the file systems of the host are writable and have free space (df -h, df -i, dmesg), then ${runAgain(context)}. ${keepData}`;
  const forLog = command === undefined ? '' : ` For the k3s log, run on the host: ${command}.`;
  return `Correct ${context.variable ?? 'the cause'}, then ${runAgain(context)}.${forLog}`;
}

export const startFailed = waitHopeless.variant({
  message: (
    { stage, failure, log }: { stage: StartStage; failure: StartFailure; log: LogExcerpt },
    context,
  ) =>
    withLog(
      [
        failureHeading(stage),
        failureText(failure),
        ...(failure.cause === undefined ? [] : [`likely: ${causeText(failure.cause, context)}`]),
      ],
      log,
    ),
  fix: startAdvice,
  example: {
    stage: 'started',
    failure: { hasExited: true, logged: 'kubelet exited: unknown flag: --max-pod' },
    log: { command: 'journalctl -u k3s', messages: [] },
  },
});

export const startTimedOut = waitTimedOut.variant({
  message: ({
    seconds,
    what,
    reason,
    log,
  }: {
    seconds: number;
    what: string;
    reason: string;
    log: LogExcerpt;
  }) => withLog([`waited ${seconds} s for ${what}: ${reason}`], log),
  fix: startAdvice,
  example: {
    seconds: 300,
    what: 'k3s to start',
    reason: 'it is activating',
    log: { command: 'journalctl -u k3s', messages: ['Waiting for containerd startup'] },
  },
});

interface Rollback {
  readonly failure: ProblemTexts;
  readonly restored: readonly string[];
  /** The k3s version that runs again. */
  readonly version: string;
  /** Where the rejected files are kept; absent if only the binary was restored. */
  readonly rejectedIn?: string;
}

export const rolledBack = declareError('ROLLED_BACK', {
  explanation:
    'A node did not become ready, or could not run pods, after a change or an upgrade, so fleet restored the previous files and version there. The error names the line of the inventory that caused it, if fleet finds one.',
  message: ({ failure, restored, version }: Rollback, context) =>
    `${wordedFor(failure, context).message}\nrolled back: ${restored.join(', ')}; k3s ${version} runs as before, and the node is Ready`,
  fix: ({ failure, rejectedIn }, context) =>
    `${wordedFor(failure, context).fix}${rejectedIn === undefined ? '' : ` The rejected files are in ${rejectedIn}.`}`,
  example: { failure: startFailed.example(), restored: [configPath], version: exampleVersion },
});

export const nodeNameChanged = declareError('NODE_NAME_CHANGED', {
  explanation:
    'At its next start k3s would register the host under another name, and leave its pods and local volumes on the old Node.',
  message: (name: {
    registered: string;
    other: string;
    /** Where `node-name` is set; absent if the host name decides. */
    setIn?: string;
    hasNodeId: boolean;
    /** The files that hold the registered name. */
    files: readonly string[];
  }) =>
    `the host is the node ${name.registered}, and would register as a second node, ${name.other}, because of ${name.setIn === undefined ? 'its host name' : `node-name in ${name.setIn}`}`,
  fix: ({ registered, hasNodeId, files }) =>
    `Set node-name to ${registered}${hasNodeId ? ', without with-node-id' : ''}. ${renameAdvice(files)}`,
  example: {
    registered: 'node1',
    other: 'node2',
    setIn: 'the inventory',
    hasNodeId: false,
    files: ['/var/lib/rancher/k3s/agent/client-kubelet.crt'],
  },
});

export const nodeOfOtherHost = declareError('NODE_OF_OTHER_HOST', {
  explanation:
    'A host reports the Node name of another machine, for example because it is a clone. fleet does not change or delete that Node for it.',
  message: ({
    host,
    node,
    owner = 'a machine with other addresses',
  }: {
    host: string;
    node: string;
    owner?: string;
  }) => `${host} reports the node name ${node}, but that Node belongs to ${owner}`,
  fix: ({ host }) =>
    `Check the addresses in the inventory, and the host name and node-name on ${host}. If you do not trust that host, take it out of the inventory: \`fleet plan\` then names its Node, and how to remove it.`,
  example: { host: 'agent1', node: 'agent2', owner: 'agent2' },
});

export const labelsNeedServer = declareError('NEEDS_SERVER', {
  explanation:
    'The inventory has only agents, so fleet skips work that needs the API rights of a server: labels, taints and drains.',
  /** @param changes in the syntax of `kubectl label` and `kubectl taint` */
  message: ({ node, changes }: { node: string; changes: string }) =>
    `fleet cannot set node_labels and node_taints of ${node}, because the inventory has no server: ${changes}`,
  fix: 'Set them on a server, with `sudo k3s kubectl label` and `sudo k3s kubectl taint`. A new agent registers with node-label and node-taint of agent_config_yaml.',
  example: { node: 'node1', changes: 'zone=a' },
});

export const inventoryOverridden = declareError('INVENTORY_OVERRIDDEN', {
  explanation:
    'A file on a node that fleet does not manage, such as a systemd drop-in or a file in config.yaml.d, takes precedence over the inventory.',
  message: ({ overrides }: { overrides: readonly { path: string; effect: string }[] }) =>
    `the inventory is overridden: ${overrides.map(({ path, effect }) => `${path} ${effect}`).join('; ')}`,
  fix: ({ overrides }) =>
    `fleet does not edit ${listed([...new Set(overrides.map(({ path }) => path))])}. Move the settings that you need to the inventory, remove them on the host, and run fleet up. If that does not restart k3s, run fleet restart.`,
  example: {
    overrides: [
      { path: '/etc/rancher/k3s/config.yaml.d/99-local.yaml', effect: 'sets node-ip to another value' },
    ],
  },
});

export interface UnmanagedSettings {
  readonly settings: readonly string[];
  readonly paths: readonly string[];
  /** YAML for the inventory. */
  readonly lines: readonly string[];
  /** The names of the settings that the lines lack. */
  readonly secrets: readonly string[];
  readonly invalid: readonly string[];
}

export const settingsNotInInventory = declareError('SETTINGS_NOT_IN_INVENTORY', {
  explanation:
    'k3s has settings on a node that fleet has no record of writing, and the inventory lacks them or has other values. A warning in a plan, and an error if nobody approves a plan.',
  message: ({ settings, paths }: UnmanagedSettings) =>
    `fleet up removes or overrides unmanaged settings of ${listed(paths)}: ${settings.join(', ')}`,
  fix: ({ lines, secrets, invalid }) =>
    [
      ...(lines.length === 0
        ? []
        : [
            'To keep the settings, set these host variables in the inventory, in place of their present values:',
          ]),
      ...lines.map((line) => `  ${line}`),
      ...(secrets.length === 0
        ? []
        : [`Secret values are left out. To keep ${listed(secrets)}, add each to the inventory yourself.`]),
      ...(invalid.length === 0 ? [] : [`Left out as invalid for this node's k3s: ${invalid.join(', ')}.`]),
    ].join('\n'),
  example: {
    settings: ['--disable'],
    paths: ['/etc/systemd/system/k3s.service'],
    lines: ['extra_server_args:', '  - --disable traefik'],
    secrets: [],
    invalid: [],
  },
});

interface UnapprovedLoss {
  readonly unmanaged: UnmanagedSettings | undefined;
  /** Losses that no inventory line prevents, each with its remedy. */
  readonly others: readonly string[];
}

function keepingAdvice({ unmanaged }: UnapprovedLoss): string {
  return unmanaged === undefined ? '' : `${settingsNotInInventory(unmanaged).fix}\n`;
}

export const settingsLossUnapproved = settingsNotInInventory.variant({
  message: ({ unmanaged, others }: UnapprovedLoss) => {
    const losses = [unmanaged ?? []]
      .flat()
      .map(({ settings, paths }) => `remove or override ${settings.join(', ')} of ${listed(paths)}`);
    return `k3s has settings that fleet has not written, and nobody has approved their loss: the run would ${[...losses, ...others].join('; ')}`;
  },
  fix: (loss) =>
    `${keepingAdvice(loss)}To drop them, approve the plan: run the command without --yes, or apply a saved plan. Or add -e allow_takeover=settings.`,
  library: {
    fix: (loss) => `${keepingAdvice(loss)}To drop them, set the variable allow_takeover: [settings].`,
  },
  example: {
    unmanaged: {
      settings: ['--docker'],
      paths: ['/etc/systemd/system/k3s.service'],
      lines: ['extra_server_args:', '  - --docker'],
      secrets: [],
      invalid: [],
    },
    others: [],
  },
});

export const restartPending = declareError('RESTART_PENDING', {
  explanation: 'k3s runs with other flags than its next start would use.',
  message: ({ flags }: { host: string; flags: readonly string[] }) =>
    `the running k3s differs from its unit and config files in ${listed(flags.map((name) => `--${name}`))}`,
  fix: ({ host }) =>
    `A file was removed or replaced after k3s started. Restart k3s: fleet restart --limit ${quote(host)}.`,
  library: {
    fix: ({ host }) =>
      `A file was removed or replaced after k3s started. Restart k3s on ${host} with fleet restart.`,
  },
  example: { host: 'node1', flags: ['node-ip'] },
});

export const agentsHaveServerToken = declareError('AGENT_HAS_SERVER_TOKEN', {
  explanation:
    'Agents have joined with the server token, with which anyone can fetch the CA keys. fleet does not restart them for that. This is a warning, which `agent_bootstrap_token: false` turns off.',
  message: ({ hosts }: { hosts: readonly string[] }) =>
    `${nameList(hosts, 12)} ${hosts.length === 1 ? 'has' : 'have'} the server token, which is full administrator access`,
  fix: 'Run fleet rotate token, which gives each agent its own.',
  example: { hosts: ['node2', 'node3'] },
});

export const agentTokenShared = declareError('AGENT_TOKEN_SHARED', {
  explanation:
    'An agent has the bootstrap token of another one, as after its disk was cloned. Removing it would not delete that token. This is a warning.',
  message: ({ host, other }: { host: string; other: string }) =>
    `${host} has the bootstrap token of ${other}`,
  fix: 'Run fleet rotate token, which gives each agent its own.',
  example: { host: 'node3', other: 'node2' },
});

export const tokensNotListed = refused.variant({
  message: 'the API did not list the bootstrap tokens, so an earlier one of this agent may still work',
  fix: 'Try again. If it fails again, `sudo k3s token list` on a server shows the cause.',
});

export const noTokenYet = refused.variant({
  message: 'no server of the cluster has a token yet',
  fix: 'Install the servers first: run fleet up without --limit, or with the servers in it.',
  library: {
    fix: 'Install the servers first: call apply without the option limit of loadCluster, or with the servers in it.',
  },
});

function oldDataAdvice(reboot: string, directory: string): string {
  return `End the containers that may still use it: ${reboot}. Then, on the host, save your own files there and run \`sudo rm -r ${quote(`${directory}/agent`)}\`. Keep the rest: it can hold local volumes, and the programs that k3s runs.`;
}

export const oldDataDirectory = declareError('OLD_DATA_DIRECTORY', {
  explanation:
    'An agent got another data directory. Its container images and its keys stay in the old one until you delete them.',
  message: ({ host, directory }: { host: string; directory: string }) =>
    `${host} keeps container images and keys in its old data directory ${directory}`,
  fix: ({ host, directory }) => oldDataAdvice(`fleet reboot --limit ${quote(host)}`, directory),
  library: { fix: ({ host, directory }) => oldDataAdvice(`reboot ${host}`, directory) },
  example: { host: 'agent1', directory: defaultDataFolder },
});

export const dataDirectoryLeft = oldDataDirectory.variant({
  message: ({ host, directory }: { host: string; directory: string }) =>
    `${host} gets another data directory: its container images and keys stay in ${directory}`,
  fix: 'Copy your own files in agent/etc and agent/images first. After the change, fleet status says how to delete the rest.',
  example: { host: 'agent1', directory: defaultDataFolder },
});

export const volumesForced = declareError('VOLUME_NOT_FLUSHED', {
  explanation:
    'A volume could not be flushed and unmounted in time, as when its server does not answer. fleet has unmounted it by force, so that the command can finish. This is a warning.',
  message: ({ paths }: { paths: readonly string[] }) =>
    `volumes were unmounted by force, and may lack their last writes: ${listed(paths)}`,
  fix: 'Check that their storage is healthy. Then check the data of their applications before you rely on it.',
  example: { paths: ['/var/lib/kubelet/pods/5f2c/volumes/kubernetes.io~nfs/data'] },
});

export const runtimeUnreachable = declareError('RUNTIME_UNREACHABLE', {
  explanation:
    "fleet cannot end the pods' containers in an external runtime, because the runtime is down or its client is missing.",
  message: ({ runtime }: { runtime: string; command: string }) =>
    `cannot list the pods' containers in ${runtime}, so they may keep running`,
  fix: ({ command }) => `After k3s has stopped, end them as root on the host: \`${command}\``,
  example: {
    runtime: 'the runtime at unix:///run/crio/crio.sock',
    command: 'crictl --runtime-endpoint unix:///run/crio/crio.sock rmp --all --force',
  },
});
