import { sha256Of } from '../ansible/facts/file.ts';
import { FleetError } from '../core/errors.ts';
import { kept } from '../core/once-per.ts';
import type { Web } from '../engine/http/web.ts';
import { HttpStatusError } from '../engine/http/web-failure.ts';
import type { WebOptions } from '../engine/http/web-retry.ts';
import { type ImageName, imageText } from '../k3s/registries/rules/image-name.ts';
import { dockerCredentials } from './docker-credentials.ts';
import {
  digestNotSha256,
  imageNotFound,
  manifestDigestDiffers,
  notAnImageManifest,
  tagsNotListed,
} from './error-codes.ts';
import type { OnBytes } from './pull-context.ts';
import {
  caFileIn,
  credentialsIn,
  type Endpoint,
  endpointsOf,
  type RegistriesFile,
} from './registries-file.ts';
import { type Credentials, RegistryAccess, webTrusting } from './registry-access.ts';

/** A reference in a manifest or index to a blob or to the manifest for one platform. */
export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
  readonly platform?: {
    readonly architecture: string;
    readonly os: string;
    readonly variant?: string;
  };
}

/** A manifest with its exact bytes, because they decide its digest. */
export interface Manifest {
  readonly bytes: Buffer;
  readonly mediaType: string;
  readonly digest: string;
  /** An index has `manifests`, and an image has `config` and `layers`. */
  readonly content: ManifestContent;
}

export interface ManifestContent {
  readonly mediaType?: string;
  readonly manifests?: readonly Descriptor[];
  readonly config?: Descriptor;
  readonly layers?: readonly Descriptor[];
}

const manifestTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];

const tagsPerPage = 1000;

/** Credentials and CA that override the local settings for one registry. */
export interface RegistryLogin {
  readonly credentials?: Credentials | undefined;
  readonly caFile?: string | undefined;
}

/**
 * Reads container registries through their mirrors and with their credentials.
 * @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md
 */
export class Registries {
  readonly #webs = new Map<string, Web>();
  /** Skipped after one failure: mirrors in the nodes' network are usually unreachable from where a bundle is built. */
  readonly #silent = new Set<string>();

  constructor(
    private readonly file: RegistriesFile,
    private readonly options: WebOptions,
  ) {}

  /**
   * Finds an image at the first endpoint that has it.
   * @param login for the registry itself, instead of the local credentials
   * @throws FleetError IMAGE_NOT_FOUND with the error of each endpoint; IMAGE_DAMAGED
   */
  async find(
    image: ImageName,
    login: RegistryLogin = {},
  ): Promise<{ readonly repository: Repository; readonly manifest: Manifest }> {
    return this.#first(image, login, async (repository) => ({
      repository,
      manifest: await repository.manifest(image.digest ?? image.tag ?? 'latest'),
    }));
  }

  /** All tags of a repository. @throws FleetError IMAGE_NOT_FOUND */
  tags(image: ImageName, login: RegistryLogin = {}): Promise<readonly string[]> {
    return this.#first(image, login, (repository) => repository.tags());
  }

  async #first<Found>(
    image: ImageName,
    login: RegistryLogin,
    query: (repository: Repository) => Promise<Found>,
  ): Promise<Found> {
    const errors: string[] = [];
    for (const endpoint of endpointsOf(this.file, image)) {
      if (this.#silent.has(endpoint.host)) continue;
      try {
        return await query(await this.#repository(endpoint, image, login));
      } catch (error) {
        if (!(error instanceof FleetError) || error.code !== 'DOWNLOAD_FAILED') throw error;
        errors.push(error.message);
        if (endpoint.isMirror && !(error.cause instanceof HttpStatusError)) this.#silent.add(endpoint.host);
      }
    }
    throw new FleetError(imageNotFound({ image: imageText(image), failures: errors }));
  }

  async #repository(endpoint: Endpoint, image: ImageName, login: RegistryLogin): Promise<Repository> {
    const overrides = endpoint.isMirror ? {} : login;
    const credentials =
      overrides.credentials ??
      credentialsIn(this.file, endpoint.host) ??
      (await dockerCredentials(endpoint.isMirror ? endpoint.host : image.registry));
    const web = this.#web(overrides.caFile ?? caFileIn(this.file, endpoint.host));
    return new Repository(
      web,
      endpoint,
      image.registry,
      new RegistryAccess(web, endpoint.repository, credentials),
    );
  }

  #web(caFile: string | undefined): Web {
    return kept(this.#webs, caFile ?? '', () => webTrusting(caFile, this.options));
  }
}

/** One repository at one endpoint. */
export class Repository {
  constructor(
    private readonly web: Web,
    private readonly endpoint: Endpoint,
    private readonly registry: string,
    private readonly access: RegistryAccess,
  ) {}

  /** For messages and bundle.json. */
  get url(): string {
    return `${this.endpoint.url}/${this.endpoint.repository}`;
  }

  /** @param reference a tag, or a digest @throws FleetError DOWNLOAD_FAILED, IMAGE_DAMAGED, IMAGE_FORM */
  async manifest(reference: string): Promise<Manifest> {
    const url = this.#address('manifests', reference);
    const { bytes, mediaType } = await this.web.answer(url, {
      accept: manifestTypes.join(', '),
      access: this.access,
    });
    const digest = `sha256:${sha256Of(bytes)}`;
    if (reference.startsWith('sha256:') && digest !== reference) {
      throw new FleetError(manifestDigestDiffers({ url, digest }));
    }
    const content = manifestIn(bytes, url);
    return { bytes, digest, mediaType: content.mediaType ?? mediaType, content };
  }

  /** @see https://github.com/opencontainers/distribution-spec/blob/main/spec.md#listing-tags */
  async tags(): Promise<readonly string[]> {
    const found: string[] = [];
    for (let last: string | undefined; ; last = found.at(-1)) {
      const from = last === undefined ? '' : `&last=${encodeURIComponent(last)}`;
      const text = await this.web.text(`${this.url}/tags/list?n=${tagsPerPage}${from}`, {
        access: this.access,
      });
      const more = tagsIn(text, this.url).filter((tag) => !found.includes(tag));
      found.push(...more);
      // Some registries ignore the limits and send all at once.
      if (more.length < tagsPerPage) return found;
    }
  }

  /** Fetches a blob into a file, or resumes an earlier download of it. @throws FleetError DOWNLOAD_FAILED, DOWNLOAD_DAMAGED */
  async blob(digest: string, path: string, onProgress: OnBytes): Promise<void> {
    await this.web.file(this.#address('blobs', digest), path, hexOf(digest), onProgress, this.access);
  }

  #address(what: 'manifests' | 'blobs', reference: string): string {
    // Passes the upstream registry to a mirror, as containerd does.
    const namespace = this.endpoint.isMirror ? `?ns=${encodeURIComponent(this.registry)}` : '';
    return `${this.url}/${what}/${reference}${namespace}`;
  }
}

/** The hexadecimal part of a digest. @throws FleetError IMAGE_FORM for any but sha256 */
export function hexOf(digest: string): string {
  const [, hex] = /^sha256:([0-9a-f]{64})$/.exec(digest) ?? [];
  if (hex !== undefined) return hex;
  throw new FleetError(digestNotSha256({ digest }));
}

function tagsIn(text: string, url: string): readonly string[] {
  try {
    return (JSON.parse(text) as { readonly tags: readonly string[] | null }).tags ?? [];
  } catch {
    throw new FleetError(tagsNotListed({ url }));
  }
}

function manifestIn(bytes: Buffer, url: string): ManifestContent {
  try {
    const content = JSON.parse(bytes.toString('utf8')) as ManifestContent;
    const isIndex = Array.isArray(content.manifests);
    if (isIndex || (content.config !== undefined && Array.isArray(content.layers))) return content;
  } catch {
    // The error below covers this too.
  }
  throw new FleetError(notAnImageManifest({ url }));
}
