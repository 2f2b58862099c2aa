import type { ViewedProtocol } from '../../tools/inspector/protocol-display.ts';
import type { ModelledProtocol } from '../../tools/model-checker/protocol-model.ts';

/** Everything that the simulator, the model checker and the inspector know about a protocol of clusters. */
export type BuiltInProtocol = ModelledProtocol & ViewedProtocol;
