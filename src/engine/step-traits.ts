import type { DeclaredProblem } from '../core/declare-error.ts';
import type { Variables } from './fleet.ts';

/** What built-in steps declare for the code around them, which never knows a step by its name. */

/** How playbooks treat a step besides running it. Most of this is the behaviour of Ansible's modules. */
export interface ModuleTraits {
  readonly args?: {
    /** They become variables or text, where `1.0` is not 1. */
    readonly keepFloats?: true;
    /** The argument that holds Jinja expressions without braces. */
    readonly expression?: string;
    /** The argument that names template files. */
    readonly templateFiles?: string;
    /** The subdirectory of a playbook or role in which its local files are searched. Default: `files`. */
    readonly searchedIn?: 'templates' | 'vars';
  };
  readonly result?: {
    /** Its `ansible_facts` are not facts, but have the precedence of registered or of included variables. */
    readonly factsAre?: 'variables' | 'included';
    /** The variables that it sets, as far as the arguments show before they are rendered. */
    readonly names?: (written: Readonly<Record<string, unknown>>) => readonly string[];
    /** Its `msg` is printed. */
    readonly isMessage?: true;
  };
  /** In Ansible's check mode. */
  readonly checkMode?: {
    /** It fails for a missing path. Others, such as `copy` and `service`, report a change. */
    readonly failsWithoutFile?: true;
    /** It is there to end hosts, or may set any variable. */
    readonly decidesWhatFollows?: true;
    /** The argument with the conditions under which it has no effect. */
    readonly passesIf?: string;
    /** Although it is skipped, it registers `rc` and empty output. */
    readonly registersOutput?: true;
  };
  /** Why a playbook that begins with these variables must not contain it. No other error of that playbook is reported. */
  readonly refusal?: (vars: Variables) => DeclaredProblem | undefined;
  /** It runs a command of the user, which a plan shows in full. */
  readonly runsCommand?: true;
}

/** A run has applied the whole inventory only if it has a step for each of these. */
export const inventoryParts = ['config', 'manifests', 'charts'] as const;

/** The role of one of fleet's own steps in the procedures of k3s. */
export interface K3sTraits {
  readonly rollout?: {
    /**
     * It makes k3s run with the files on disk, and lets a start with these files finish. A later run continues such a rollout, so it
     * can pause.
     */
    readonly converges?: true;
    /** It acts because of the node's state, not because the command asks for it, so its reason is the reason of the wave. */
    readonly explainsWave?: true;
    /** The planner foresees its refusals for all servers together: a lost quorum, and several clusters. */
    readonly isRefusalForeseen?: true;
    /** On an agent, its change takes effect only if the servers have changed first. */
    readonly followsServers?: true;
    /** It tests a node after its restart, if the record of the rollout asks for that. */
    readonly checksNode?: true;
    /** It runs after the waves, and may bring a workload back. */
    readonly mayRestoreWorkloads?: true;
  };
  readonly report?: {
    /** The line of a wave covers it in plans. The line of a new node's installation covers it in plans and logs. */
    readonly partOf?: 'wave' | 'installation';
    /** It writes the user's own settings, so a plan names it even as part of an installation. */
    readonly isAlwaysPlanned?: true;
    /** Where the inventory may have caused its errors: in the settings with which k3s starts, or in `k3s_version`. */
    readonly errorsFrom?: 'start' | 'version';
  };
  /** It only prepares another change, so it is neither drift nor, while undecided, a reason for a wave. */
  readonly prepares?: true;
  /** The part of the inventory that it applies. */
  readonly applies?: (typeof inventoryParts)[number];
  /** Users may write it in their own playbooks, so the reference has a page for it. */
  readonly isDocumented?: true;
}
