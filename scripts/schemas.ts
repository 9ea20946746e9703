import { playbookJsonSchema } from '../src/ansible/playbook/schema.ts';
import { withPlaybookSteps } from '../src/ansible/playbook/step-library.ts';
import { wavesJsonSchema } from '../src/clusters/waves-file.ts';
import { eventJsonSchema } from '../src/engine/event.ts';
import * as fleetSteps from '../src/k3s/all-steps/step-library.ts';
import { airgapBundleJsonSchema } from '../src/k3s/facts/airgap-bundle.ts';
import { inventorySchema } from '../src/k3s/inventory/inventory-schema.ts';

/** The JSON schemas of the package by path. Only that of inventories is kept in git, where the sample inventory names it. */
export function schemas(): ReadonlyMap<string, string> {
  const steps = withPlaybookSteps(fleetSteps).allSteps;
  return new Map(
    Object.entries({
      'airgap-bundle': airgapBundleJsonSchema(),
      events: eventJsonSchema(),
      inventory: inventorySchema(),
      playbook: playbookJsonSchema(steps),
      waves: wavesJsonSchema(),
    }).map(([name, schema]) => [`schemas/${name}.schema.json`, `${JSON.stringify(schema, undefined, 2)}\n`]),
  );
}
