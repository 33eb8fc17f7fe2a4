import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Reads and writes JSON: maps, lists, strings, booleans, null, and numbers as Long or Double. */
final class Json {
    private final String text;
    private int place;

    private Json(String text) {
        this.text = text;
    }

    static Object read(String text) {
        return new Json(text).value();
    }

    private Object value() {
        switch (next()) {
            case '{': {
                Map<String, Object> map = new LinkedHashMap<>();
                while (next() != '}') {
                    place--;
                    String key = (String) value();
                    next(); // the colon
                    map.put(key, value());
                    if (next() != ',') place--;
                }
                return map;
            }
            case '[': {
                List<Object> list = new ArrayList<>();
                while (next() != ']') {
                    place--;
                    list.add(value());
                    if (next() != ',') place--;
                }
                return list;
            }
            case '"':
                return string();
            default:
                return word();
        }
    }

    /** The next character that is not white space. */
    private char next() {
        while (Character.isWhitespace(text.charAt(place))) place++;
        return text.charAt(place++);
    }

    private String string() {
        StringBuilder string = new StringBuilder();
        for (char next = text.charAt(place++); next != '"'; next = text.charAt(place++)) {
            if (next != '\\') {
                string.append(next);
                continue;
            }
            char escaped = text.charAt(place++);
            if (escaped == 'u') {
                string.append((char) Integer.parseInt(text.substring(place, place + 4), 16));
                place += 4;
            } else {
                int control = "bfnrt".indexOf(escaped);
                string.append(control < 0 ? escaped : "\b\f\n\r\t".charAt(control));
            }
        }
        return string.toString();
    }

    private Object word() {
        int start = place - 1;
        while (place < text.length() && ",]} \t\r\n".indexOf(text.charAt(place)) < 0) place++;
        String word = text.substring(start, place);
        switch (word) {
            case "null": return null;
            case "true": return true;
            case "false": return false;
            default: return word.matches("-?\\d+") ? (Object) Long.parseLong(word) : (Object) Double.parseDouble(word);
        }
    }

    static String write(Object value) {
        StringBuilder json = new StringBuilder();
        write(value, json);
        return json.toString();
    }

    private static void write(Object value, StringBuilder json) {
        String separator = "";
        if (value instanceof Map<?, ?> map) {
            json.append('{');
            for (Map.Entry<?, ?> entry : map.entrySet()) {
                json.append(separator);
                write(entry.getKey().toString(), json);
                json.append(':');
                write(entry.getValue(), json);
                separator = ",";
            }
            json.append('}');
        } else if (value instanceof Iterable<?> list) {
            json.append('[');
            for (Object element : list) {
                json.append(separator);
                write(element, json);
                separator = ",";
            }
            json.append(']');
        } else if (value instanceof String string) {
            json.append('"');
            for (char next : string.toCharArray()) {
                if (next == '"' || next == '\\') json.append('\\').append(next);
                else if (next < ' ') json.append(String.format("\\u%04x", (int) next));
                else json.append(next);
            }
            json.append('"');
        } else if (value instanceof Enum<?> constant) {
            write(constant.name(), json);
        } else {
            json.append(value);
        }
    }
}
