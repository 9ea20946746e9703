import { join } from 'node:path';
import { parse } from 'yaml';
import { FleetError } from '../core/errors.ts';
import { homeFolder } from '../core/local-system.ts';
import { readNamedFile } from '../core/readable.ts';
import { invalidHelmRepositories, unknownHelmRepository } from './error-codes.ts';
import { type Password, passwordIn } from './registry-access.ts';

/** A repository of `helm repo list`. */
export interface HelmRepository {
  readonly url: string;
  readonly credentials?: Password;
  /** Whether other hosts get the password too. */
  readonly sharesPassword?: boolean;
  readonly caFile?: string;
}

/**
 * A file in helm's config directory.
 * @see https://helm.sh/docs/helm/helm/
 */
export function helmConfigPath(
  name: string,
  environment: Readonly<Record<string, string | undefined>> = process.env,
  platform: NodeJS.Platform = process.platform,
): string {
  if (environment.HELM_CONFIG_HOME) return join(environment.HELM_CONFIG_HOME, name);
  const usual =
    platform === 'darwin'
      ? join(homeFolder(), 'Library', 'Preferences')
      : platform === 'win32'
        ? (environment.APPDATA ?? '')
        : join(homeFolder(), '.config');
  return join(environment.XDG_CONFIG_HOME || usual, 'helm', name);
}

/** @throws FleetError CHART_NOT_FOUND @see https://helm.sh/docs/helm/helm_repo_add/ */
export async function helmRepository(alias: string): Promise<HelmRepository> {
  const path = process.env.HELM_REPOSITORY_CONFIG ?? helmConfigPath('repositories.yaml');
  const text = await readNamedFile(
    path,
    'Specify the URL of the repository instead of its name, or add it with helm repo add.',
  );
  let repositories: readonly Readonly<Record<string, unknown>>[] = [];
  try {
    repositories = (parse(text) as { repositories?: typeof repositories })?.repositories ?? [];
  } catch {
    throw new FleetError(invalidHelmRepositories({ path }));
  }
  const found = repositories.find(({ name }) => name === alias);
  if (typeof found?.url !== 'string') {
    throw new FleetError(
      unknownHelmRepository({ alias, path, names: repositories.map(({ name }) => String(name)) }),
    );
  }
  const { username, password, caFile } = found;
  return {
    url: found.url,
    credentials: passwordIn(username, password),
    sharesPassword: found.pass_credentials_all === true,
    caFile: typeof caFile === 'string' && caFile !== '' ? caFile : undefined,
  };
}
