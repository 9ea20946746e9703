import type { Secret } from '../../../core/secrets/secret.ts';
import type { WrittenNode } from '../written-node.ts';
import type { Values } from './merged-values.ts';

/** A Helm chart from the inventory. Its values may contain Secrets. */
export interface Chart {
  /** The name of the HelmChart object and of the Helm release. */
  readonly name: string;
  readonly source: ChartSource;
  readonly namespace: string;
  /** Default values of a built-in chart. `valuesFiles` override them. */
  readonly defaults?: Readonly<Record<string, unknown>>;
  /** More defaults, which depend on all other values, those in files too, and on the cluster. */
  readonly derivedDefaults?: (values: Values, cluster: ChartCluster) => Values;
  /** Local paths, as written. Later files override earlier ones. */
  readonly valuesFiles: readonly string[];
  /** These override `valuesFiles`. */
  readonly values: Readonly<Record<string, unknown>>;
  /** Whether later charts wait until its pods run. Otherwise they start as soon as Helm has installed it. */
  readonly wait: boolean;
  readonly timeoutS: number;
  /** Whether nodes need the chart to become Ready, as with a CNI plugin. Its job then runs on NotReady nodes. */
  readonly bootstrap: boolean;
  /** `absent` uninstalls it, also if that deletes volumes or custom resources. */
  readonly state: 'present' | 'absent';
  readonly access: ChartAccess;
}

/** The cluster that a chart is installed in, as the inventory describes it. */
export interface ChartCluster {
  readonly nodes: readonly WrittenNode[];
  readonly charts: readonly Chart[];
  readonly isAirgapped: boolean;
}

export type ChartSource =
  /** A chart of a repository with an index.yaml. The version defaults to the newest. */
  | {
      readonly from: 'repository';
      readonly url: string;
      readonly chart: string;
      readonly version: string | undefined;
    }
  /** A chart of an OCI registry: `registry.example.org/charts/podinfo`. */
  | { readonly from: 'registry'; readonly name: string; readonly version: string | undefined }
  /** The URL of an archive. */
  | { readonly from: 'address'; readonly url: string }
  /** A local archive or directory, as written. */
  | { readonly from: 'path'; readonly path: string }
  /** Kubernetes objects, which fleet packs into a chart. */
  | { readonly from: 'objects'; readonly objects: readonly Readonly<Record<string, unknown>>[] };

/** How Helm reaches the repository or registry. */
export interface ChartAccess {
  readonly username?: string;
  readonly password?: Secret;
  /** A local file with the CA certificates of the server. */
  readonly caFile?: string;
}
