import type { CamelCase, flagGroups, NameOf, SpellingOf } from '../flags.ts';
import { airgapCommand } from './airgap.ts';
import { backupCommand } from './backup.ts';
import { clusterCommands } from './cluster.ts';
import type { CatalogueEntry } from './entry.ts';
import { commandsAboutFleet } from './fleet-itself.ts';
import { inventoryCommands } from './inventory-and-hosts.ts';
import { operationCommands } from './operation.ts';
import { rotateCommand } from './rotate.ts';
import { snapshotCommand } from './snapshot.ts';
import { tryCommand } from './try.ts';

/** Entries and flags are `as const`, because the types below are read from the literal text of each flag. */
const definitions = [
  ...inventoryCommands,
  ...clusterCommands,
  ...operationCommands,
  backupCommand,
  snapshotCommand,
  rotateCommand,
  airgapCommand,
  tryCommand,
  ...commandsAboutFleet,
] as const;

/** A type error here means that `usual` or `without` of an entry names a flag that does not exist. */
export const entries: readonly CatalogueEntry<SharedFlagName | OwnFlagName>[] = definitions;

type FlagsOf<Entry> =
  | (Entry extends { readonly flags: readonly (infer Own)[] } ? Own : never)
  | (Entry extends { readonly subcommands: readonly (infer Subcommand)[] } ? FlagsOf<Subcommand> : never);

type SharedFlag = (typeof flagGroups)[keyof typeof flagGroups][number];

/** `skip-tags` */
export type SharedFlagName = NameOf<SharedFlag>;
export type OwnFlagName = NameOf<FlagsOf<(typeof definitions)[number]>>;

/** `skipTags` */
export type SharedFlagKey = CamelCase<SharedFlagName>;
export type OwnFlagKey = CamelCase<OwnFlagName>;
export type FlagKey = SharedFlagKey | OwnFlagKey;

/** `-i` or `--inventory` */
export type SharedFlagSpelling = SpellingOf<SharedFlag>;
