"""The graphs of NVIDIA's Canary: a FastConformer encoder and a Transformer decoder."""

from conformer_graphs import INPUTS, attend, encoder_stage, project
from features import CANARY_STAGES
from graph import Graph
from onnx import TensorProto

DECODER_LAYERS = 8


def encoder(g: Graph, stage: int) -> None:
    """The last stage returns the keys and values of the audio for each layer of the decoder."""
    x = encoder_stage(g, "model.encoder", stage)
    outputs = [x]
    if stage == CANARY_STAGES - 1:
        names = [f"model.decoder.layers.{i}.encoder_attn" for i in range(DECODER_LAYERS)]
        outputs = [y for name in names for y in project(g, x, name, "kv")]
    g.save(INPUTS, outputs)


def decoder(g: Graph) -> None:
    """Takes the next tokens, the encoder's outputs (audioN), and the keys and values of the earlier tokens (textN).

    For each token, it returns the scores of its successors and its attention to the audio. The new textN follow.
    """
    x = g.op("Add", g.op("Gather", g.weights["model.decoder.embed_tokens.weight"], "tokens"), "positions")
    x, text, attention = g.norm(x, "model.decoder.embedding_layernorm"), [], []
    for i in range(DECODER_LAYERS):
        layer = f"model.decoder.layers.{i}"
        query, keys, values = project(g, g.norm(x, layer + ".input_layernorm"), layer + ".self_attn", "qkv")
        text += [g.op("Concat", f"text{2 * i}", keys, axis=2), g.op("Concat", f"text{2 * i + 1}", values, axis=1)]
        scores = g.op("Add", g.op("MatMul", query, text[-2]), "mask")
        x = g.op("Add", x, attend(g, scores, text[-1], layer + ".self_attn")[0])

        query = project(g, g.norm(x, layer + ".post_attention_layernorm"), layer + ".encoder_attn", "q")[0]
        y, weights = attend(g, g.op("MatMul", query, f"audio{2 * i}"), f"audio{2 * i + 1}", layer + ".encoder_attn")
        x = g.op("Add", x, y)
        attention.append(weights)

        y = g.op("Relu", g.linear(g.norm(x, layer + ".final_layernorm"), layer + ".mlp.fc1"))
        x = g.op("Add", x, g.linear(y, layer + ".mlp.fc2"))
    scores = g.op("LogSoftmax", g.linear(g.norm(x, "model.decoder.norm"), "proj_out"))
    floats = ["positions", "mask"] + [f"{kind}{i}" for kind in ("audio", "text") for i in range(2 * DECODER_LAYERS)]
    inputs = {"tokens": TensorProto.INT64} | dict.fromkeys(floats, TensorProto.FLOAT)
    g.save(inputs, [scores, g.op("Concat", *attention, axis=0), *text])
