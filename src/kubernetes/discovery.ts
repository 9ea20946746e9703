import { ApiFailure } from './api-failure.ts';
import type { Api } from './api-reader.ts';

/** A kind, and where the API serves its objects. */
export interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
  /** The name in paths: `deployments`. */
  readonly plural: string;
}

interface ServedResource extends Resource {
  readonly isNamespaced: boolean;
  readonly canList: boolean;
}

interface GroupVersion {
  readonly groupVersion: string;
}

interface GroupList {
  readonly groups: readonly {
    readonly name: string;
    readonly versions: readonly GroupVersion[];
    readonly preferredVersion?: GroupVersion;
  }[];
}

interface ResourceList {
  readonly resources:
    | readonly {
        readonly name: string;
        readonly kind: string;
        readonly namespaced: boolean;
        readonly verbs: readonly string[] | null;
      }[]
    | null;
}

/** Empty for the core group. */
export function groupOf(apiVersion: string): string {
  return apiVersion.replace(/\/?[^/]*$/, '');
}

/**
 * The resources of an API, for one reading. Only the groups in question are requested, so a broken one fails no other. All methods throw
 * an `ApiFailure` if the API cannot tell, as for an APIService whose pods are down.
 * @see https://kubernetes.io/docs/concepts/overview/kubernetes-api/#unaggregated-discovery
 */
export class Discovery {
  #versions: Promise<ReadonlyMap<string, readonly string[]>> | undefined;
  readonly #resources = new Map<string, Promise<readonly ServedResource[]>>();

  constructor(private readonly api: Api) {}

  /** `undefined` if it is not served. */
  async ofKind(apiVersion: string, kind: string): Promise<ServedResource | undefined> {
    return (await this.#ofVersion(apiVersion)).find((resource) => resource.kind === kind);
  }

  /** `undefined` if it is not served. @param name of a CustomResourceDefinition: `helmcharts.helm.cattle.io` */
  async ofDefinition(name: string): Promise<Resource | undefined> {
    const [plural, ...group] = name.split('.');
    return (await this.ofGroup(group.join('.'))).find((resource) => resource.plural === plural);
  }

  async groups(): Promise<readonly string[]> {
    return [...(await this.#versionsByGroup()).keys()];
  }

  /** Each resource once, in the most preferred version that has it. */
  async ofGroup(group: string): Promise<readonly ServedResource[]> {
    const versions = (await this.#versionsByGroup()).get(group) ?? [];
    const all = (await Promise.all(versions.map((version) => this.#ofVersion(version)))).flat();
    return all.filter((resource) => resource === all.find(({ plural }) => plural === resource.plural));
  }

  #versionsByGroup(): Promise<ReadonlyMap<string, readonly string[]>> {
    this.#versions ??= this.api.get<GroupList>('/apis').then((list) => {
      if (list === undefined) throw new ApiFailure('the API does not list its groups');
      const named = list.groups.map(({ name, preferredVersion = [], versions }): [string, string[]] => [
        name,
        [preferredVersion, versions].flat().map(({ groupVersion }) => groupVersion),
      ]);
      return new Map([['', ['v1']], ...named]);
    });
    return this.#versions;
  }

  #ofVersion(apiVersion: string): Promise<readonly ServedResource[]> {
    const resources = this.#resources.get(apiVersion) ?? this.#request(apiVersion);
    this.#resources.set(apiVersion, resources);
    return resources;
  }

  async #request(apiVersion: string): Promise<readonly ServedResource[]> {
    const path = apiVersion.split('/').map(encodeURIComponent).join('/');
    const list = await this.api.get<ResourceList>(`/${apiVersion.includes('/') ? 'apis' : 'api'}/${path}`);
    if (list === undefined && apiVersion === 'v1')
      throw new ApiFailure('the API does not list its resources');
    return (list?.resources ?? [])
      .filter(({ name }) => !name.includes('/'))
      .map(({ name, kind, namespaced, verbs }) => ({
        apiVersion,
        kind,
        plural: name,
        isNamespaced: namespaced,
        canList: verbs?.includes('list') === true,
      }));
  }
}
