import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { usageError } from '../core/errors.ts';
import { runProgram } from '../core/local-program.ts';
import { homeFolder } from '../core/local-system.ts';
import { Secret } from '../core/secrets/secret.ts';
import { credentialHelperFailed, dockerConfigUnreadable } from './error-codes.ts';
import { helmConfigPath } from './helm-settings.ts';
import { type Credentials, credentialsOf } from './registry-access.ts';

interface DockerConfig {
  readonly auths?: Readonly<Record<string, DockerAuth>>;
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

interface DockerAuth {
  readonly auth?: string;
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
}

/** Docker stores the credentials for docker.io under this key. */
const dockerHubKey = 'https://index.docker.io/v1/';
const dockerHubNames = ['docker.io', 'index.docker.io', 'registry-1.docker.io'];
/** Helpers may have to ask a keyring or a cloud service. */
const helperTimeoutMs = 30_000;

/** The file that `docker login` writes. */
function dockerConfigPath(): string {
  return join(process.env.DOCKER_CONFIG ?? join(homeFolder(), '.docker'), 'config.json');
}

/**
 * The credentials for a registry from `docker login` or `helm registry login`, in their files or in a credential helper; `undefined` if
 * there are none.
 * @throws FleetError DOCKER_CONFIG
 * @see https://docs.docker.com/reference/cli/docker/login/#credential-stores
 */
export async function dockerCredentials(registry: string): Promise<Credentials | undefined> {
  const helmConfig = process.env.HELM_REGISTRY_CONFIG ?? helmConfigPath(join('registry', 'config.json'));
  return (await credentialsIn(dockerConfigPath(), registry)) ?? credentialsIn(helmConfig, registry);
}

async function credentialsIn(path: string, registry: string): Promise<Credentials | undefined> {
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
    throw usageError({ ...dockerConfigUnreadable({ source: path, reason: error.message }), cause: error });
  });
  if (text === undefined) return undefined;
  let config: DockerConfig;
  try {
    config = JSON.parse(text) as DockerConfig;
  } catch (error) {
    // The parser's message can quote the text, which has passwords.
    throw usageError({ ...dockerConfigUnreadable({ source: path }), cause: error });
  }
  const keys = dockerHubNames.includes(registry) ? [dockerHubKey, ...dockerHubNames] : [registry];
  for (const key of keys) {
    const helper = config.credHelpers?.[key] ?? config.credsStore;
    const found =
      helper === undefined || helper === ''
        ? fromFile(config, key)
        : ((await queryHelper(helper, key)) ?? fromFile(config, key));
    if (found !== undefined) return found;
  }
  return undefined;
}

function fromFile({ auths = {} }: DockerConfig, key: string): Credentials | undefined {
  const entry =
    auths[key] ?? auths[`https://${key}`] ?? auths[`https://${key}/v1/`] ?? auths[`https://${key}/v2/`];
  return entry && credentialsOf(entry.identitytoken, entry);
}

/** @see https://github.com/docker/docker-credential-helpers#development */
async function queryHelper(helper: string, key: string): Promise<Credentials | undefined> {
  const program = `docker-credential-${helper}`;
  const { stdout, failure } = await runProgram(program, ['get'], { input: key, timeoutMs: helperTimeoutMs });
  if (failure?.kind === 'not-found' || failure?.kind === 'not-started')
    throw usageError(credentialHelperFailed({ source: program, reason: failure.reason }));
  // The helper fails if it has nothing for this registry, whose images can be public.
  if (failure !== undefined) return undefined;
  try {
    const { Username, Secret: secret } = JSON.parse(stdout) as { Username: string; Secret: string };
    return Username === '<token>'
      ? { identityToken: new Secret(secret) }
      : { username: Username, password: new Secret(secret) };
  } catch (error) {
    throw usageError({ ...credentialHelperFailed({ source: program }), cause: error });
  }
}
