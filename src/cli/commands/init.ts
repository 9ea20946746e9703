import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { asFleetErrors, usageError } from '../../core/errors.ts';
import { workingTreeOf } from '../../core/git-exclude.ts';
import { packageRoot } from '../../core/package-root.ts';
import { quote } from '../../core/shell.ts';
import { saveFile, writeWhole } from '../../engine/actions/save.ts';
import { Web } from '../../engine/http/web.ts';
import type { Platform } from '../../gitops/pipelines/pipeline.ts';
import {
  editorSchemaFile,
  type FirstInventory,
  firstInventory,
  parseMachine,
  serverCountProblem,
} from '../../k3s/inventory/first-inventory.ts';
import { defaultOf } from '../../k3s/inventory/variables.ts';
import { parseChannels, releaseOn } from '../../k3s/rules/channels.ts';
import { isChannel } from '../../k3s/rules/version.ts';
import type { RunCommand } from '../command.ts';
import { usualInventoryFile } from '../default-inventory.ts';
import { exit } from '../exit-codes.ts';
import type { OwnFlags } from '../flag-values.ts';
import { ask, canAsk } from '../prompt.ts';
import {
  initServerCount,
  inventoryFileExists,
  machineNamedTwice,
  serversNotNamed,
  tokenFlagsConflict,
} from './error-codes.ts';
import { writePipeline } from './init-pipeline.ts';

type Token = FirstInventory['token'];

const tokenNotes: Readonly<Record<Token['from'], string>> = {
  text: 'Do not commit it. For git, leave the token out: --no-token or --token-from-env.',
  environment: 'Set FLEET_TOKEN to the token of the cluster for every run.',
  server: 'It has no token, so it can be committed: the first server generates one.',
};

/** Writes an inventory from flags or prompts; with --ci, a pipeline instead. */
export const init: RunCommand = async ({ flags, console }) => {
  const platform = flags.text('ci') as Platform | undefined;
  if (platform !== undefined) return writePipeline(platform, { flags, console });
  const path = flags.text('out') ?? usualInventoryFile;
  if (existsSync(path) && !flags.has('force')) {
    throw usageError(inventoryFileExists({ path }));
  }
  const token = tokenFrom(flags, path);
  const given = flags.list('server').length > 0 ? fromFlags(flags, token) : await fromPrompts(flags, token);
  const { version, note } = await pinned(given.version, flags);
  const desired = { ...given, version };
  const schema = await readFile(join(packageRoot(), 'schemas', 'inventory.schema.json'), 'utf8');
  await saveFile({
    kind: 'save',
    path: join(dirname(path), editorSchemaFile),
    content: schema,
    mode: '0644',
  });
  // Not readable by others, because it may contain the token.
  await writeWhole(path, '0600', (file) => file.writeFile(firstInventory(desired)), {
    keepsAccess: token.from !== 'text',
  });
  const nodes = desired.servers.length + desired.agents.length;
  const secret = desired.token.from === 'text' ? ", readable by you alone: it holds the cluster's token" : '';
  console.note(`Wrote ${path} for ${nodes} node${nodes === 1 ? '' : 's'}${secret}.`);
  console.note(tokenNotes[token.from]);
  if (note !== undefined) console.note(note);
  console.note(
    `Editors with yaml-language-server validate it against ${editorSchemaFile}: keep both files in one directory.`,
  );
  const isDefault = resolve(path) === resolve(usualInventoryFile) && !process.env.FLEET_INVENTORY;
  const flag = isDefault ? '' : ` -i ${quote(path)}`;
  console.note(`Next: review it, then run fleet plan${flag} and fleet up${flag}`);
  return exit.ok;
};

/** Short, because `fleet init` must also work offline. */
const channelDeadlineMs = 5_000;

/** Resolves a channel to a version. With the channel itself in the inventory, any later `fleet up` could be an upgrade. */
async function pinned(
  version: string,
  flags: OwnFlags,
): Promise<{ readonly version: string; readonly note?: string }> {
  if (!isChannel(version)) return { version };
  const url = flags.text('channelsUrl') ?? defaultOf('channels_url');
  try {
    const text = await new Web({ attempts: 1, deadlineMs: channelDeadlineMs }).text(url);
    const exact = releaseOn(parseChannels(text, url), version).text;
    return {
      version: exact,
      note: `k3s_version is pinned to ${exact}, the current version of ${version}. To upgrade, change that line.`,
    };
  } catch (thrown) {
    const [{ message }] = asFleetErrors(thrown);
    return {
      version,
      note: `k3s_version is not pinned, because ${version} could not be resolved: ${message}. Every fleet up follows ${version}, and may upgrade the cluster: write an exact version to prevent that.`,
    };
  }
}

function fromFlags(flags: OwnFlags, token: Token): FirstInventory {
  return checked({
    servers: flags.list('server').flatMap(splitList).map(parseMachine),
    agents: flags.list('agent').flatMap(splitList).map(parseMachine),
    version: flags.text('k3sVersion') ?? 'stable',
    token,
    context: flags.text('clusterName'),
  });
}

async function fromPrompts(flags: OwnFlags, token: Token): Promise<FirstInventory> {
  if (!canAsk()) {
    throw usageError(serversNotNamed());
  }
  const servers = await askMachines('Servers, as user@host, separated by spaces (one, three or five)');
  const agents = await askMachines('Agents, likewise (none: press Enter)');
  const version = flags.text('k3sVersion') ?? (await ask('k3s version or channel', 'stable'));
  const context =
    flags.text('clusterName') ?? ((await ask('Name of the cluster (the default: press Enter)')) || undefined);
  return checked({ servers, agents, version, token, context });
}

async function askMachines(question: string) {
  return splitList(await ask(question)).map(parseMachine);
}

/** In a git repository a token is written only on request: one `git add` would publish it. */
function tokenFrom(flags: OwnFlags, path: string): Token {
  const text = flags.text('token');
  if (flags.has('noToken') && (text !== undefined || flags.has('tokenFromEnv'))) {
    throw usageError(tokenFlagsConflict({ flag: text === undefined ? '--token-from-env' : '--token' }));
  }
  if (flags.has('tokenFromEnv')) return { from: 'environment' };
  if (text !== undefined) return { from: 'text', text };
  if (flags.has('noToken') || workingTreeOf(resolve(path)) !== undefined) return { from: 'server' };
  return { from: 'text', text: randomBytes(32).toString('hex') };
}

function checked(desired: FirstInventory): FirstInventory {
  const problem = serverCountProblem(desired.servers.length);
  if (problem !== undefined) {
    throw usageError(initServerCount({ reason: problem }));
  }
  const addresses = new Set<string>();
  for (const machine of [...desired.servers, ...desired.agents]) {
    const address = `${machine.host}:${machine.port ?? 22}`;
    if (addresses.has(address)) {
      throw usageError(machineNamedTwice({ host: machine.host }));
    }
    addresses.add(address);
  }
  return desired;
}

function splitList(text: string): string[] {
  return text.split(/[\s,]+/).filter((part) => part !== '');
}
