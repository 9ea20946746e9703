import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { Secret } from '../../../core/secrets/secret.ts';
import { ApiFailure } from '../../../kubernetes/api-failure.ts';
import { type ApiObject, apiPath, parseJson, type StringMap } from '../../../kubernetes/api-object.ts';
import type { Api } from '../../../kubernetes/api-reader.ts';

/**
 * Helm stores each revision of a release in a Secret. Its data has values that may be secret, so it leaves this file only as a `Secret`.
 * @see https://pkg.go.dev/helm.sh/helm/v4/pkg/release/v1#Release
 */

interface ReleaseName {
  readonly namespace: string;
  readonly name: string;
}

interface Revision extends ReleaseName {
  readonly revision: number;
  readonly status: string;
}

/** The newest revision. */
export interface Release extends Revision {
  /** Whether any revision was ever deployed. */
  readonly hasSucceeded: boolean;
}

export interface ReleaseInfo {
  /** Helm's error, if the revision has failed. */
  readonly description?: string | undefined;
  /** Of the chart. */
  readonly version?: string | undefined;
}

interface StoredRelease {
  readonly manifest?: string;
  readonly info?: { readonly description?: string };
  readonly chart?: { readonly metadata?: { readonly version?: string } };
}

/** A Secret has at most 1 MiB, which gzip can expand to a gigabyte. */
const mostBytes = 128 * 1024 * 1024;

/** Matches data in a release: a kind in YAML or in escaped JSON, and files in `crds/`. */
const dataMarks =
  /kind(?:\\")?: ?(?:\\")?(?:PersistentVolume|CustomResourceDefinition)|volumeClaimTemplates|"name":"crds\//g;

/** The Secrets of a release's revisions. */
export function revisionsPath({ namespace, name }: ReleaseName, status?: string): string {
  const labelSelector = `owner=helm,name=${name}${status === undefined ? '' : `,status=${status}`}`;
  return apiPath('v1', 'secrets', { namespace, labelSelector });
}

/**
 * @param only default: all
 * @returns by `NAMESPACE NAME`
 */
export async function listReleases(api: Api, only?: ReleaseName): Promise<ReadonlyMap<string, Release>> {
  const path = only ? revisionsPath(only) : apiPath('v1', 'secrets', { labelSelector: 'owner=helm' });
  const revisions = await api.list({ path, pick: revisionOf, onlyMetadata: true });
  const releases = new Map<string, Release>();
  for (const one of revisions.toSorted((a, b) => a.revision - b.revision)) {
    const key = `${one.namespace} ${one.name}`;
    const wasDeployed = one.status === 'deployed' || one.status === 'superseded';
    releases.set(key, { ...one, hasSucceeded: wasDeployed || releases.get(key)?.hasSucceeded === true });
  }
  return releases;
}

function revisionOf({ metadata: { namespace = '', labels = {} } }: ApiObject): Revision | undefined {
  const { name, version, status = '' } = labels;
  return name && Number(version) > 0 ? { namespace, name, revision: Number(version), status } : undefined;
}

/** It only explains, so it is empty for a release that cannot be read. */
export async function releaseInfo(api: Api, release: Revision): Promise<ReleaseInfo> {
  const text = await releaseText(api, release).catch(emptyIfRefused);
  const { info, chart } = parseJson<StoredRelease>(text, {});
  return { description: info?.description?.trim(), version: chart?.metadata?.version };
}

/** The objects that Helm has applied, without hooks. Empty for a release that cannot be read. */
export async function releaseManifest(api: Api, release: Revision): Promise<Secret> {
  const text = await releaseText(api, release).catch(emptyIfRefused);
  return new Secret(parseJson<StoredRelease>(text, {}).manifest ?? '');
}

/** The kinds of data that a release declares. Their order is a part of saved plans. @throws ApiFailure if it cannot be read */
export async function declaredData(api: Api, release: Revision): Promise<readonly ('crds' | 'volumes')[]> {
  const marks = (await releaseText(api, release)).match(dataMarks) ?? [];
  return [...new Set(marks.sort().map((mark) => (/Definition|crds/.test(mark) ? 'crds' : 'volumes')))];
}

async function releaseText(api: Api, { namespace, name, revision }: Revision): Promise<string> {
  const secret = await api.get<{ readonly data?: StringMap }>(
    apiPath('v1', 'secrets', { namespace, name: `sh.helm.release.v1.${name}.v${revision}` }),
  );
  // Helm encodes it, and so does the API.
  const packed = Buffer.from(Buffer.from(secret?.data?.release ?? '', 'base64').toString(), 'base64');
  const text = await promisify(gunzip)(packed, { maxOutputLength: mostBytes }).then(String, () => '');
  if (text === '')
    throw new ApiFailure(`revision ${revision} of the release ${namespace}/${name} cannot be read`);
  return text;
}

export function emptyIfRefused(error: unknown): string {
  if (error instanceof ApiFailure) return '';
  throw error;
}
